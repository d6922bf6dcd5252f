/** `zkCli.sh` and `zookeeper-shell.sh`: ZooKeeper's command-line client. They differ in how the server is named. */
import { ToolError, tool } from "../../frame/tool.ts";
import { Shell } from "./shell.ts";

const NO_TLS = "The ZooKeeper endpoint has no TLS or SASL.";

export const zkCli = tool({
  options: {
    server: { value: "host:port,...", default: "localhost:2181", help: "The servers, and optionally a /chroot." },
    timeout: { value: "ms", type: "int", default: 30_000, help: "The session timeout." },
    waitforconnection: { help: "No effect: the shell always waits for its session." },
  },
  operands: "command",
  stopsAtOperand: true,
  leftOut: { "client-configuration": NO_TLS, r: "The ZooKeeper endpoint has no read-only mode." },
  run: ({ server, timeout }, context) => new Shell(context, timeout).run(server, context.operands),
});

export const zooKeeperShell = tool({
  options: {},
  operands: "host:port[/chroot] command",
  stopsAtOperand: true,
  run(_, context) {
    const [server, ...command] = context.operands;
    if (server === undefined) throw new ToolError("Name the server, such as zookeeper-shell.sh localhost:2181.");
    if (command[0] === "-zk-tls-config-file") throw new ToolError(`-zk-tls-config-file is not supported. ${NO_TLS}`);
    return new Shell(context, 30_000).run(server, command);
  },
});
