import { VitePWA } from "vite-plugin-pwa";

// A service worker keeps the built page on the device, together with the `commons.json` that the push adds.
const workbox = { additionalManifestEntries: [{ url: "commons.json", revision: String(Date.now()) }] };

export default {
  root: "site",
  build: { outDir: "../dist", emptyOutDir: true },
  plugins: [VitePWA({ registerType: "autoUpdate", manifest: false, workbox })],
};
