/** Runs in a node's network namespace, so that its S3 client needs only loopback: `forward.ts PORT HOST`. */
import { connect, createServer } from "node:net";

const [port, host] = [Number(process.argv[2]), process.argv[3]];
createServer((near) => {
  const far = connect(port, host);
  for (const [from, to] of [
    [near, far],
    [far, near],
  ])
    from.on("error", () => to.destroy()).pipe(to);
}).listen(port, "127.0.0.1");
// Its input ends when the gate does, however that happens.
await Bun.stdin.text();
process.exit(0);
