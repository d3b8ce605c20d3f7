/* global commons */

// This function writes to the database only through another one.
export default ({ body }) => commons.function.call({ name: "place", request: body });
