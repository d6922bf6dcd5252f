/** Starts a broker's work on disk space. */
import type { CleanupStack } from "../../base/cleanup-stack.ts";
import { SpaceKeeper } from "../services/space/space-keeper.ts";
import type { Foundation } from "./foundation.ts";
import type { Node } from "./node.ts";

const loadReaders = (): typeof import("../services/http/kafka/readers.ts") =>
  require("../services/http/kafka/readers.ts");

export function keepSpace({ onFatal }: Foundation, { services, peers }: Node, cleanup: CleanupStack): void {
  const keeper = new SpaceKeeper(services, peers, () => loadReaders().findReaders(services, peers), onFatal);
  services.space = keeper;
  keeper.start();
  cleanup.defer(() => keeper.stop());
}
