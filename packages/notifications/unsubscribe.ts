// The page behind the link in each mail. Scanners open the links in mails, so opening this one changes nothing.
//
// A function's page cannot submit a form, so the user confirms with a second link. That link has the time of its page, and
// only shows the page again if it is followed faster than a person reads, or much later.

const CONFIRM_MS_MIN = 1500;
const CONFIRM_MS_MAX = 10 * 60_000;

export default {
  async fetch(request: Request) {
    const query = new URL(request.url).searchParams;
    const params = { token: query.get("token") ?? "" };
    const [user] = (await commons.db.read({ table: "main/users", query: "token == $token", params })).records;
    if (!user) return page("This link is not valid", "Check that you have copied all of it.", 404);

    const sender = escape(process.env.SENDER ?? "");
    if (!user.unsubscribed) {
      if (!isConfirmed(request, Number(query.get("shown")))) {
        const link = `<a rel="nofollow" href="?token=${user.token}&amp;shown=${Date.now()}">Yes, unsubscribe me</a>`;
        return page(query.has("shown") ? "Please confirm once more" : `Unsubscribe from ${sender}?`, link);
      }
      await commons.db.update({ table: "main/users", id: user.id, record: { unsubscribed: true } });
    }
    return page("You are unsubscribed", `${sender} will send you only essential mail.`);
  },
};

function isConfirmed({ method, headers }: Request, shown: number) {
  const age = Date.now() - shown;
  const isPrefetch = headers.has("Sec-Purpose");
  return method === "GET" && !isPrefetch && age >= CONFIRM_MS_MIN && age <= CONFIRM_MS_MAX;
}

const escape = (text: string) => text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);

function page(titleHtml: string, bodyHtml: string, status = 200) {
  const html = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<meta name="robots" content="noindex, nofollow">
<title>${titleHtml}</title>
<main style="font: 1.1rem system-ui; max-width: 32rem; margin: 4rem auto"><h1>${titleHtml}</h1><p>${bodyHtml}</p></main>`;
  return new Response(html, { status, headers: { "Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-store" } });
}
