/* global commons */

export default ({ body }) => commons.wallet.credit(body);
