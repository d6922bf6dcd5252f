/** Requests for zkCli: paths are checked and put under the chroot, and errors get the texts of ZooKeeper's CLI. */
import type { ZooKeeperClient } from "../../../services/zookeeper/protocol/client.ts";
import { type ErrorName, ZooKeeperError } from "../../../services/zookeeper/protocol/errors.ts";
import type { Fields, OpName, Response } from "../../../services/zookeeper/protocol/messages.ts";
import { childOf, isValidPath } from "../../../services/zookeeper/protocol/paths.ts";
import { CommandFailed } from "../../frame/tool.ts";

const errorTexts: Partial<Record<ErrorName, string>> = {
  NONODE: "Node does not exist:",
  NODEEXISTS: "Node already exists:",
  NOTEMPTY: "Node not empty:",
  NOCHILDRENFOREPHEMERALS: "Ephemerals cannot have children:",
  NOAUTH: "Insufficient permission :",
  BADVERSION: "version No is not valid :",
  BADARGUMENTS: "Arguments are not valid :",
  INVALIDACL: "Acl is not valid :",
  NOWATCHER: "KeeperErrorCode = No such watcher for",
  UNIMPLEMENTED: "KeeperErrorCode = Unimplemented for",
  CONNECTIONLOSS: "KeeperErrorCode = ConnectionLoss for",
  SESSIONEXPIRED: "KeeperErrorCode = Session expired for",
};

export class Znodes {
  readonly chroot: string;
  readonly #client: ZooKeeperClient;

  constructor(client: ZooKeeperClient, chroot: string) {
    this.#client = client;
    this.chroot = chroot;
  }

  /** @throws CommandFailed */
  async request<Op extends OpName>(
    op: Op,
    fields: Fields<Op> & { path?: string; flags?: number },
  ): Promise<Response<Op>> {
    const { path, flags } = fields;
    // The server appends digits to the path of a sequential node, which may therefore end with a slash.
    if (path !== undefined) checkPath(flags !== undefined && (flags & 2) !== 0 ? `${path}1` : path);
    const full = path === "/" && this.chroot !== "" ? this.chroot : this.chroot + path;
    try {
      return await this.#client.request(op, path === undefined ? fields : { ...fields, path: full });
    } catch (cause) {
      if (!(cause instanceof ZooKeeperError)) throw cause;
      const text = errorTexts[cause.code] ?? `KeeperErrorCode = ${cause.code} for`;
      throw new CommandFailed(`${text} ${path ?? op}`, { cause });
    }
  }

  /** Sorted. */
  async children(path: string, watch = false): Promise<string[]> {
    return (await this.request("getChildren", { path, watch })).children.toSorted();
  }

  /** The paths below a node in the order of `ls -R`, in which a parent precedes its children. */
  async *descendants(path: string, watch = false): AsyncGenerator<string> {
    const children = (await this.children(path, watch)).map((name) => childOf(path, name));
    yield* children;
    for (const child of children) {
      try {
        yield* this.descendants(child, watch);
      } catch (failure) {
        if (!isNoNode(failure)) throw failure; // deleted meanwhile
      }
    }
  }
}

export function isNoNode(failure: unknown): boolean {
  const { cause } = failure as Error;
  return cause instanceof ZooKeeperError && cause.code === "NONODE";
}

function checkPath(path: string): void {
  if (isValidPath(path)) return;
  if (!path.startsWith("/")) throw new CommandFailed("Path must start with / character");
  if (path.endsWith("/")) throw new CommandFailed("Path must not end with / character");
  const match = /\/(\.{0,2})(?=\/|$)/.exec(path);
  const reason =
    match === null
      ? "an invalid character"
      : match[1] === ""
        ? `empty node name specified @${match.index + 1}`
        : `relative paths not allowed @${match.index + match[0].length - 1}`;
  throw new CommandFailed(`Invalid path string "${path}" caused by ${reason}`);
}
