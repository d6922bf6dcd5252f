/** In its own namespaces: gives the machine one address, and connects to a name for each loopback address. */
import { $ } from "bun";
import { BunNet } from "../../../src/common/runtime/net/bun-net.ts";

const HOSTS = { four: "127.0.0.1", six: "::1" };

await Bun.write("/run/netns/hosts", `${HOSTS.four} four\n${HOSTS.six} six\n`);
await $`mount --bind /run/netns/hosts /etc/hosts && ip address add ${process.argv[2]} dev lo`;
const net = new BunNet();
const ignored = { data() {}, drain() {}, closed() {} };
const connected = {};
for (const [host, address] of Object.entries(HOSTS)) {
  const { port } = await net.listen({ host: address, port: 0 }, () => ignored);
  connected[host] = await new Promise((resolve) => {
    net.connect({ host, port }, () => ({ ...ignored, opened: () => resolve(true), closed: () => resolve(false) }));
  });
}
console.log(JSON.stringify(connected));
process.exit(0);
