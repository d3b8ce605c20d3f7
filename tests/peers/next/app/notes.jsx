"use client";

import { Commons } from "commons-client";
import { useLiveQuery } from "commons-client/react";
import { useState } from "react";

export function Notes({ settings, request, initial }) {
  const [client] = useState(() => new Commons({ ...settings, accessToken: () => fetch("/session") }));
  const { records, connected } = useLiveQuery(client, request, { initial });
  return <ul data-connected={connected}>{records.map(({ id, text }) => <li key={id}>{text}</li>)}</ul>;
}
