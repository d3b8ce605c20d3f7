import { commons, settings } from "../commons.js";
import { signIn, signOut } from "./actions.js";
import { Notes } from "./notes.jsx";

export default async function Page() {
  const client = await commons();
  const user = await client.auth.verifiedUser();
  if (!user) {
    return (
      <form action={signIn}>
        <label>Email <input name="email" /></label>
        <label>Password <input name="password" type="password" /></label>
        <button>Sign in</button>
        <a href="/sign-in">Use a provider</a>
      </form>
    );
  }
  const request = { table: "app/notes", orderBy: "text" };
  return (
    <form action={signOut}>
      <h1>{user.email}</h1>
      <Notes key={user.id} settings={settings} request={request} initial={await client.db.read(request)} />
      <button>Sign out</button>
    </form>
  );
}
