/** Decides where a request is executed: on this server's tree, through the log, or by the mount. */
import type { ErrorName } from "../protocol/errors.ts";
import { createModes, type MultiPart, permissions, type Request } from "../protocol/messages.ts";
import { parentOf } from "../protocol/paths.ts";
import { allows } from "../tree/acl.ts";
import { isSequential, type Outcome } from "../tree/transaction.ts";
import { EMPTY_ZNODE } from "../tree/tree.ts";
import type { Caller, Mount, MountWrite } from "./mount.ts";
import type { View } from "./view.ts";

/** Or the error that rejects the request at once. */
export type Route = "read" | "log" | "mount" | ErrorName;

export function routeOf(request: Request, view: View, allowsTtl: boolean): Route {
  switch (request.op) {
    case "create":
    case "create2":
    case "createContainer":
      if (!isComputed(request, view)) return "log";
      return isSequential(request.flags) || request.flags > createModes.CONTAINER ? "UNIMPLEMENTED" : "mount";
    case "delete":
      if (isComputed(request, view)) return "mount";
      return hasComputedChildren(request, view) ? "NOTEMPTY" : "log";
    case "setData":
      return isComputed(request, view) ? "mount" : "log";
    case "setACL":
      return view.isComputed(request.path) ? "UNIMPLEMENTED" : "log";
    case "multi":
      return request.parts.some((part) => isComputed(part, view) || hasComputedChildren(part, view))
        ? "UNIMPLEMENTED"
        : "log";
    case "sync":
    case "closeSession":
      return "log";
    case "createTTL":
      return allowsTtl && !isComputed(request, view) ? "log" : "UNIMPLEMENTED";
    case "check":
      return "UNIMPLEMENTED";
    default:
      return "read";
  }
}

function isComputed(part: MultiPart, view: View): boolean {
  return view.isComputed("flags" in part && isSequential(part.flags) ? `${part.path}0000000000` : part.path);
}

function hasComputedChildren({ op, path }: MultiPart, view: View): boolean {
  return op === "delete" && view.node(path) !== undefined && view.computedChildren(path).length > 0;
}

/** For a request whose route is "mount". The ACL of a stored parent also guards its computed children. */
export async function writeToMount(request: Request, view: View, caller: Caller): Promise<Outcome> {
  const write = { ...request, op: request.op.startsWith("create") ? "create" : request.op } as MountWrite;
  const parent = write.op === "setData" ? undefined : view.node(parentOf(write.path));
  const permission = write.op === "create" ? permissions.CREATE : permissions.DELETE;
  if (parent !== undefined && !allows(parent.acl, permission, caller.identities)) return "NOAUTH";
  await (view.mount as Mount).write(write, caller);
  // A write may be a command that leaves no znode behind.
  return { path: write.path, stat: view.node(write.path) ?? EMPTY_ZNODE };
}
