/** What the user may do, so that the console offers only that. The node still decides on every request. */
import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Operation } from "../../protocol/acls.ts";
import type { Permissions, PermissionsQuery } from "../../src/services/http/admin-types.ts";
import { API, request } from "./api.ts";
import { useResource } from "./resource.ts";
import { withQuery } from "./router.ts";
import { session } from "./session.ts";
import { useStore } from "./store.ts";

/** READ_MASKED: the user has a masked view of a topic, and no READ. */
export type Allows = (operation: Operation | "READ_MASKED") => boolean;

const POLL_MS = 15_000;

/** On the cluster, or on at least one resource of a type. Nothing is allowed until the session has been loaded. */
export function useAllows(scope: keyof Permissions = "cluster"): Allows {
  const operations = useStore(session)?.permissions[scope] ?? [];
  return (operation) => operations.includes(operation);
}

/** On one topic, group or subject. Null while that is not known. */
export function useAllowsOn(resourceType: PermissionsQuery["resourceType"], resourceName: string): Allows | null {
  const user = useStore(session);
  // `withQuery` would leave out the empty id that a group can have.
  const path = `${withQuery(`${API}/session/permissions`, { resourceType })}&resourceName=${encodeURIComponent(resourceName)}`;
  const { data } = useResource<{ operations: readonly string[] }>(user?.aclsEnabled ? path : null, POLL_MS);
  if (user?.aclsEnabled === false) return (operation) => operation !== "READ_MASKED";
  return data && ((operation) => data.operations.includes(operation));
}

/** Ask before a request that the user has not made themselves: the audit log would record its denial as theirs. */
export async function mayOnTopic(operation: Operation, resourceName: string): Promise<boolean> {
  if (session.value?.aclsEnabled === false) return true;
  const path = withQuery(`${API}/session/permissions`, { resourceType: "TOPIC", resourceName });
  return (await request<{ operations: readonly string[] }>("GET", path)).operations.includes(operation);
}

/** For the parts of a topic's page. */
export const AllowedOnTopic = createContext<Allows>(() => false);

interface MayProps {
  readonly do: Operation;
  /** `topic` is that of the page. The default is the cluster. */
  readonly on?: keyof Permissions | "topic";
  readonly children: ComponentChildren;
}

/** Shows its children to a user who may do the operation. */
export function May({ do: operation, on = "cluster", children }: MayProps): ComponentChildren {
  const [onTopic, inScope] = [useContext(AllowedOnTopic), useAllows(on === "topic" ? "topics" : on)];
  return (on === "topic" ? onTopic : inScope)(operation) ? children : null;
}
