/** The commands of zkCli that work on znodes: those of ZooKeeper 3.9, and `ls2` and `rmr` of older releases. */
import {
  ANY_VERSION,
  createModes,
  OPEN_ACL,
  type Stat,
  watcherTypes,
} from "../../../services/zookeeper/protocol/messages.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { aclText, parseAcls, statText } from "./formats.ts";
import { isNoNode, type Znodes } from "./znodes.ts";

interface Call {
  readonly znodes: Znodes;
  readonly context: ToolContext;
  /** The first operand, which every command needs. */
  readonly path: string;
  readonly rest: readonly string[];
  /** By letter; a switch has the value "". */
  readonly flags: ReadonlyMap<string, string>;
}

interface Command {
  /** Also declares the flags: `[-s]` is a switch, `[-v version]` takes a value. */
  readonly usage: string;
  /** Default 1. */
  readonly operandsMin?: number;
  run(call: Call): Promise<unknown>;
}

function printStat({ context, flags }: Call, stat: Stat): void {
  if (flags.has("s")) context.print(statText(stat));
}

/** Before 3.5 any word after the path set a watch. */
const watches = ({ flags, rest }: Call): boolean => flags.has("w") || rest.length > 0;

/** Before 3.5 the version was the last operand. */
function versionOf({ flags }: Call, operand?: string): number {
  const text = flags.get("v") ?? operand;
  if (text === undefined) return ANY_VERSION;
  if (!/^-?\d+$/.test(text) || Number(text) !== (Number(text) | 0)) throw new CommandFailed(`Invalid version: ${text}`);
  return Number(text);
}

function decodeBase64(text: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text);
  } catch (cause) {
    throw new CommandFailed("The data is not valid base64", { cause });
  }
}

async function list(call: Call): Promise<void> {
  const { znodes, context, path, flags } = call;
  const { children, stat } = await znodes.request("getChildren2", { path, watch: watches(call) });
  if (flags.has("R")) {
    context.print(path);
    for await (const each of znodes.descendants(path, watches(call))) context.print(each);
    return;
  }
  context.print(`[${children.toSorted().join(", ")}]`);
  printStat(call, stat);
}

async function deleteAll({ znodes, path }: Call): Promise<void> {
  for (const each of [path, ...(await Array.fromAsync(znodes.descendants(path)))].reverse()) {
    await znodes.request("delete", { path: each, version: ANY_VERSION }).catch((failure) => {
      if (!isNoNode(failure)) throw failure;
    });
  }
}

async function create({ znodes, context, path, rest: [text, acls], flags }: Call): Promise<void> {
  const mode = (flags.has("e") ? createModes.EPHEMERAL : 0) | (flags.has("s") ? createModes.PERSISTENT_SEQUENTIAL : 0);
  if (flags.has("c") && mode !== 0) {
    throw new CommandFailed("-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.");
  }
  const node = {
    path,
    data: text === undefined ? null : Buffer.from(text),
    acl: acls === undefined ? OPEN_ACL : parseAcls(acls),
  };
  const created = flags.has("c")
    ? await znodes.request("createContainer", { ...node, flags: createModes.CONTAINER })
    : await znodes.request("create", { ...node, flags: mode });
  context.printError(`Created ${created.path.slice(znodes.chroot.length) || "/"}`);
}

export const commands: Readonly<Record<string, Command>> = {
  addauth: {
    usage: "scheme auth",
    run: ({ znodes, path: scheme, rest: [auth = ""] }) =>
      znodes.request("auth", { type: 0, scheme, credentials: Buffer.from(auth) }),
  },
  create: { usage: "[-s] [-e] [-c] path [data] [acl]", run: create },
  delete: {
    usage: "[-v version] path",
    run: (call) => call.znodes.request("delete", { path: call.path, version: versionOf(call, call.rest[0]) }),
  },
  deleteall: { usage: "path", run: deleteAll },
  get: {
    usage: "[-s] [-w] [-b] path",
    async run(call) {
      const { data, stat } = await call.znodes.request("getData", { path: call.path, watch: watches(call) });
      call.context.print(Buffer.from(data ?? Buffer.from("null")).toString(call.flags.has("b") ? "base64" : "utf8"));
      printStat(call, stat);
    },
  },
  getAcl: {
    usage: "[-s] path",
    async run(call) {
      const { acl, stat } = await call.znodes.request("getACL", { path: call.path });
      for (const each of acl) call.context.print(aclText(each));
      printStat(call, stat);
    },
  },
  getAllChildrenNumber: {
    usage: "path",
    run: async ({ znodes, context, path }) =>
      context.print(`${(await Array.fromAsync(znodes.descendants(path))).length}`),
  },
  ls: { usage: "[-s] [-w] [-R] path", run: list },
  ls2: { usage: "path", run: (call) => list({ ...call, flags: new Map([["s", ""]]) }) },
  removewatches: {
    usage: "path [-c] [-d] [-a]",
    run({ znodes, path, flags }) {
      const type = watcherTypes[flags.has("c") ? "CHILDREN" : flags.has("d") ? "DATA" : "ANY"];
      return znodes.request("removeWatches", { path, type });
    },
  },
  rmr: { usage: "path", run: deleteAll },
  set: {
    usage: "path data [-s] [-v version] [-b]",
    operandsMin: 2,
    async run(call) {
      const [text = "", version] = call.rest;
      const data = call.flags.has("b") ? decodeBase64(text) : Buffer.from(text);
      const { stat } = await call.znodes.request("setData", {
        path: call.path,
        data,
        version: versionOf(call, version),
      });
      printStat(call, stat);
    },
  },
  setAcl: {
    usage: "[-s] [-v version] [-R] path acl",
    operandsMin: 2,
    async run(call) {
      const { znodes, path } = call;
      const change = { acl: parseAcls(call.rest[0] as string), version: versionOf(call) };
      const below = call.flags.has("R") ? await Array.fromAsync(znodes.descendants(path)) : [];
      for (const each of below) await znodes.request("setACL", { ...change, path: each });
      printStat(call, (await znodes.request("setACL", { ...change, path })).stat);
    },
  },
  stat: {
    usage: "[-w] path",
    async run(call) {
      const { stat } = await call.znodes.request("exists", { path: call.path, watch: watches(call) });
      call.context.print(statText(stat));
    },
  },
  sync: {
    usage: "path",
    run: ({ znodes, context, path }) => znodes.request("sync", { path }).then(() => context.print("Sync is OK")),
  },
};

export const usages = (): string[] => Object.entries(commands).map(([name, { usage }]) => `${name} ${usage}`);

/** @throws CommandFailed */
export async function runCommand(
  name: string,
  args: readonly string[],
  znodes: Znodes,
  context: ToolContext,
): Promise<void> {
  const { usage, operandsMin = 1, run } = commands[name] as Command;
  const misused = new CommandFailed(`${name} ${usage}`);
  const flags = new Map<string, string>();
  const operands: string[] = [];
  for (let at = 0; at < args.length; at++) {
    const word = args[at] as string;
    if (!/^-[a-z]$/i.test(word)) operands.push(word);
    else if (usage.includes(`[${word}]`)) flags.set(word.slice(1), "");
    else if (usage.includes(`[${word} `) && at + 1 < args.length) flags.set(word.slice(1), args[++at] as string);
    else throw misused;
  }
  if (operands.length < operandsMin) throw misused;
  await run({ znodes, context, path: operands[0] as string, rest: operands.slice(1), flags });
}
