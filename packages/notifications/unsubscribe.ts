// The page behind the link in each mail. Scanners open the links in mails, so opening this one changes nothing.
//
// A function's page cannot submit a form, so the user confirms with a second link. That link only shows the page again unless
// a browser reports that it was clicked, neither faster than a person reads nor much later.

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
      if (query.has("shown") && !request.headers.has("Sec-Fetch-Site")) {
        return page("You are still subscribed", `Open this page in a current browser, or turn mail off in your settings at ${sender}.`, 400);
      }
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
  // A browser that is merely given the URL sends `none`.
  const isClick = headers.get("Sec-Fetch-Site") !== "none" && !headers.has("Sec-Purpose");
  return method === "GET" && isClick && age >= CONFIRM_MS_MIN && age <= CONFIRM_MS_MAX;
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
