/** Starts a broker's work on disk space. */
import type { SpaceReport } from "../../protocol/own/messages/space-report.ts";
import { DiskSizes } from "../services/space/disk-sizes.ts";
import { SpaceKeeper } from "../services/space/space-keeper.ts";
import type { Foundation } from "./foundation.ts";
import type { Node } from "./node.ts";

const loadReaders = (): typeof import("../services/http/kafka/readers.ts") =>
  require("../services/http/kafka/readers.ts");

export class NodeSpace {
  #keeper: SpaceKeeper | undefined;

  get report(): SpaceReport | undefined {
    return this.#keeper?.report;
  }

  recent(): Promise<SpaceReport> | undefined {
    return this.#keeper?.recent();
  }

  describe(): Promise<SpaceReport> | undefined {
    return this.#keeper?.describe();
  }

  start({ onFatal, ports }: Foundation, { services, peers }: Node, cleanup: AsyncDisposableStack): void {
    const keeper = new SpaceKeeper(
      services,
      peers,
      {
        all: () => loadReaders().findReaders(services, peers),
        at: (...request) => loadReaders().readingGroupsAt(services, peers, ...request),
      },
      new DiskSizes(ports),
      onFatal,
    );
    this.#keeper = keeper;
    keeper.start();
    cleanup.defer(() => keeper.stop());
  }
}
