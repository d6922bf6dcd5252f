/** `ODRADEK_APPLY`: the files of `odradek apply`, which a broker applies at every startup. */
import type { Cancel, Ports } from "../../../base/ports.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import type { StaticConfig } from "../../broker/config/static-config.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { StartupApply, type StartupFiles } from "../../services/apply/startup.ts";
import { sentenceOf } from "../frame/failure.ts";
import type { ContainerHost } from "./host.ts";

const RETRY_MS = 2_000;
/** Ten minutes, as for KAFKA_CREATE_TOPICS. */
const ATTEMPTS_MAX = 300;

/**
 * Reads the files, and returns the function that applies them. That rejects on a standalone node. In a cluster it
 * resolves after the first attempt, and retries in the background, because other brokers may still be starting.
 * @throws ConfigError
 */
export function prepareApply(
  files: StartupFiles & { readonly host: ContainerHost },
  { isStandalone }: StaticConfig,
  { clock, logger }: Ports,
): (node: Services) => Promise<Cancel> {
  const replicasMax = isStandalone ? 1 : Infinity;
  const apply = new StartupApply({ ...files, replicasMax, warn: (message) => logger.warn(message) });
  const paths = files.paths.join(", ");
  return async (node) => {
    let isStopped = false;
    const attempt = async (count: number): Promise<void> => {
      try {
        if (isStopped) return;
        await apply.applyAt(node);
        logger.info(`Applied ${paths}`);
      } catch (failure) {
        const reason = sentenceOf(failure) ?? String(failure);
        if (isStandalone) throw new ConfigError(`Cannot apply ${paths}: ${reason}`);
        if (count === 1) logger.warn(`Cannot apply ${paths} yet, retrying: ${reason}`);
        if (count < ATTEMPTS_MAX) clock.after(RETRY_MS, () => void attempt(count + 1));
        else logger.error(`Failed to apply ${paths}: ${reason}`);
      }
    };
    await attempt(1);
    return () => {
      isStopped = true;
    };
  };
}
