"use server";

import { cookies } from "next/headers";
import { commons } from "../commons.js";

async function act(work) {
  const [client, jar] = [await commons(), await cookies()];
  await work(client.auth).finally(() => client.cookies.forEach((cookie) => jar.set(cookie)));
}

export async function signIn(form) {
  await act((auth) => auth.signIn({ email: form.get("email"), password: form.get("password") }));
}

export async function signOut() {
  await act((auth) => auth.signOut());
}
