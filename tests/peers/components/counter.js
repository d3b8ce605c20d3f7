// Greets the caller, and counts the calls in the `cache` service.

async function handle(request) {
  const { name } = await request.json();
  console.log(`greeting ${name}`);
  const body = JSON.stringify({ key: "calls", value: 1 });
  const counted = await fetch("http://commons/v1/cache/Increment", { method: "POST", body });
  return Response.json({ message: `Hello ${name}`, calls: (await counted.json()).value });
}

addEventListener("fetch", (event) => event.respondWith(handle(event.request)));
