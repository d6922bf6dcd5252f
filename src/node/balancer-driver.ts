/** Connects the balancer to the active controller. This file, and all that it imports, is loaded on demand. */
import { KafkaError } from "../../protocol/errors.ts";
import { ownContext } from "../broker/metadata/controller/channel.ts";
import type { MetadataImage } from "../broker/metadata/image.ts";
import { imageAccess } from "../services/balancer/cluster/image-access.ts";
import { ControllerBalancer } from "../services/balancer/controller.ts";
import { loggingAs } from "./components.ts";
import type { Foundation } from "./foundation.ts";
import type { Node } from "./node.ts";
import { growQuorum } from "./quorum-growth.ts";

const CLIENT_ID = "odradek-balancer";
/** The first with the size of the disk (KIP-827). The image has the cordons. */
const LOG_DIRS_VERSION = 4;

export async function runBalancer(foundation: Foundation, { peers }: Node, isActive: () => boolean): Promise<void> {
  const { config, metadata, ports } = foundation;
  const { controller, publisher } = metadata;
  const { clock, random, logger } = loggingAs("controller", ports);
  // The controller's image, unlike the published one, has all that an earlier controller wrote.
  const image = (): MetadataImage => controller.inspect((state) => state.image) ?? publisher.image;
  const access = imageAccess({
    clock,
    random,
    config,
    image,
    // Never through the channel, which would take the write of a deposed controller to its successor.
    async send(message, request) {
      if (!isActive()) throw new KafkaError("NOT_CONTROLLER");
      return (await controller.handle(message, request, ownContext(message.versions[1], CLIENT_ID))).reply;
    },
    sendToBroker: (id, message, request) => peers.send(id, message, request, LOG_DIRS_VERSION, { clientId: CLIENT_ID }),
  });
  const balancer = new ControllerBalancer({ access, config, logger, image, isActive });
  await Promise.all([balancer.run(), growQuorum(foundation, isActive)]);
}
