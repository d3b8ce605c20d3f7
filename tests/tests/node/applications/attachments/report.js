/* global commons */

const send = (to, content) => commons.email.send({ from: "Shop", to, subject: "Report", text_body: "Here it is.", attachments: [{ name: "a.jpg", content }] });

export default async function ({ body }) {
  const photo = new Uint8Array(body.bytes);
  await Promise.all(body.to.map((to) => send(to, photo)));
}
