/** The ApiVersions request of our nodes and commands. */
import type { ApiVersionsRequest } from "./generated/api-versions.ts";

/** Names no cluster or node for the server to check. */
export const ownVersionsRequest: ApiVersionsRequest = {
  clientSoftwareName: "odradek",
  clientSoftwareVersion: "1",
  clusterId: null,
  nodeId: -1,
};
