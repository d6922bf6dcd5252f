/** Writes a planned import to this broker's registry, for a caller that responds with Kafka's errors. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { errorCodes, RegistryError } from "../registry/errors.ts";
import type { ImportCommand } from "../registry/id-import.ts";
import { registryOf } from "../registry/registry.ts";

/** @throws DUPLICATE_RESOURCE if the id or version is taken, and POLICY_VIOLATION for any other rejection */
export async function writeImport(services: Pick<Services, "schemas">, command: ImportCommand): Promise<void> {
  try {
    await (await registryOf(services)).write(command);
  } catch (cause) {
    if (!(cause instanceof RegistryError)) throw cause;
    throw new KafkaError(
      cause.code === errorCodes.idMismatch ? "DUPLICATE_RESOURCE" : "POLICY_VIOLATION",
      cause.message,
    );
  }
}
