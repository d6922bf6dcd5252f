/** Opens the object store of this machine's ports. */
import type { ObjectStore, StoreLocation } from "../../../base/object-store.ts";
import { awsCredentials } from "./aws-credentials.ts";
import { FileStore } from "./file-store.ts";
import { S3Store } from "./s3-store.ts";

/** Sends no request: a broker starts while its store is down. @throws StoreError without credentials */
export async function openStore(location: StoreLocation): Promise<ObjectStore> {
  if (location.kind === "file") return new FileStore(location.path);
  await awsCredentials(process.env);
  return new S3Store(location, process.env);
}
