/* global commons */
// Makes the call that its request describes, and returns the reply or the reason of the error.

/** @param {{ body: { call: [string, string, object] } }} request */
export default ({ body }) => commons.call(...body.call).catch(({ reason }) => ({ reason }));
