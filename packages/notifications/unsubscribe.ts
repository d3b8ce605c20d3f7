// The page behind the link in each mail. Scanners open the links in mails, so only a POST unsubscribes. It comes from this
// page's form, or from the button of a mail program (RFC 8058).

const FORM = `<form method="post"><button name="List-Unsubscribe" value="One-Click">Yes, unsubscribe me</button></form>`;

export default {
  async fetch(request: Request) {
    const query = new URL(request.url).searchParams;
    const params = { token: query.get("token") ?? "" };
    const [user] = (await commons.db.read({ table: "main/users", query: "token == $token", params })).records;
    if (!user) return page("This link is not valid", "Check that you have copied all of it.", 404);

    const sender = escape(process.env.SENDER ?? "");
    if (!user.unsubscribed) {
      if (request.method !== "POST") return page(`Unsubscribe from ${sender}?`, FORM);
      await commons.db.update({ table: "main/users", id: user.id, record: { unsubscribed: true } });
    }
    return page("You are unsubscribed", `${sender} will send you only essential mail.`);
  },
};

const escape = (text: string) => text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);

function page(titleHtml: string, bodyHtml: string, status = 200) {
  const html = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<meta name="robots" content="noindex, nofollow">
<title>${titleHtml}</title>
<main style="font: 1.1rem system-ui; max-width: 32rem; margin: 4rem auto"><h1>${titleHtml}</h1>${bodyHtml}</main>`;
  return new Response(html, { status, headers: { "Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-store" } });
}
