/** The sink's bucket on S3, through the client of tiered storage. */
import { GetObjectCommand, PutObjectCommand, type S3Client } from "@aws-sdk/client-s3";
import { type S3Location, StoreError } from "../../../../base/object-store.ts";
import { RetryingClient } from "../../../common/runtime/object-store/s3-client.ts";
import { statusOf } from "../../../common/runtime/object-store/s3-errors.ts";
import { Upload } from "../../../common/runtime/object-store/s3-upload.ts";
import { RetriableError } from "../../api/errors.ts";
import type { Bucket, Versioned } from "./bucket.ts";
import type { S3Config } from "./settings.ts";

const IDLE_TIMEOUT_MS = 20_000;
/** The bucket, the region or the credentials are wrong, or the server lacks conditional writes. */
const LASTING_STATUSES: readonly (number | null)[] = [301, 400, 401, 403, 404, 405, 501];
const PASSING_CODES: readonly string[] = ["ExpiredToken", "RequestTimeout", "RequestTimeTooSkewed"];

/** The client's hints name the broker's settings. */
function reworded(message: string): string {
  return message
    .replaceAll("odradek.remote.storage.sse", "s3.ssea.name")
    .replace("odradek.remote.storage.addressing.style=virtual", "s3.path.style.access.enabled=false")
    .replace("AWS_REGION", "s3.region")
    .replace("the broker is shutting down", "the task is stopping");
}

function locationOf(config: S3Config, prefix: string): S3Location {
  const algorithm = config["s3.ssea.name"] as "" | "AES256" | "aws:kms";
  const kmsKeyId = config["s3.sse.kms.key.id"];
  const isPathStyle = config["s3.path.style.access.enabled"];
  return {
    kind: "s3",
    bucket: config["s3.bucket.name"],
    prefix,
    endpoint: config["store.url"] || null,
    ...(isPathStyle === null ? {} : { addressing: isPathStyle ? "path" : "virtual" }),
    ...(algorithm === "" ? {} : { encryption: { algorithm, ...(kmsKeyId === "" ? {} : { kmsKeyId }) } }),
  };
}

export class S3Bucket implements Bucket {
  private readonly config: S3Config;
  private readonly location: S3Location;
  private readonly client: RetryingClient;
  /** Ceph and DigitalOcean Spaces send an ETag with quotes, but may match it only without them. */
  private omitsQuotes = false;

  /** Sends no request. */
  static async open(config: S3Config, prefix: string): Promise<S3Bucket> {
    const location = locationOf(config, prefix);
    const keys = { accessKeyId: config["aws.access.key.id"], secretAccessKey: config["aws.secret.access.key"] };
    const own = { region: config["s3.region"] || null, keys: keys.accessKeyId === "" ? null : keys };
    return new S3Bucket(config, location, await RetryingClient.open(location, IDLE_TIMEOUT_MS, own));
  }

  private constructor(config: S3Config, location: S3Location, client: RetryingClient) {
    this.config = config;
    this.location = location;
    this.client = client;
  }

  read(key: string): Promise<Versioned | null> {
    return this.request(`GET ${key}`, "s3:GetObject and s3:ListBucket", ["NoSuchKey"], async (client) => {
      const { Body, ETag } = await client.send(new GetObjectCommand(this.objectOf(key)));
      return { text: (await Body?.transformToString()) ?? "", version: required(ETag) };
    });
  }

  async replace(key: string, text: string, version: string | null): Promise<string | null> {
    const bare = version?.replace(/^"(.*)"$/, "$1") ?? null;
    const { omitsQuotes } = this;
    const written = await this.putIf(key, text, omitsQuotes ? bare : version);
    if (written !== null || bare === version || (await this.read(key))?.version !== version) return written;
    // The object is unchanged, so the server may want the other spelling. That is the same condition.
    const retried = await this.putIf(key, text, omitsQuotes ? version : bare);
    if (retried !== null) this.omitsQuotes = !omitsQuotes;
    return retried;
  }

  private putIf(key: string, Body: string, version: string | null): Promise<string | null> {
    const { encryption } = this.location;
    const condition = version === null ? { IfNoneMatch: "*" } : { IfMatch: version };
    const input = {
      ...this.objectOf(key),
      ...(this.config["enable.conditional.writes"] ? condition : {}),
      Body,
      ServerSideEncryption: encryption?.algorithm,
      SSEKMSKeyId: encryption?.kmsKeyId,
    };
    const conflicts = ["PreconditionFailed", "ConditionalRequestConflict", "NoSuchKey"];
    return this.request(`PUT ${key}`, "s3:PutObject", conflicts, async (client) =>
      required((await client.send(new PutObjectCommand(input))).ETag),
    );
  }

  /** The response to a HEAD would not say whether the key or the bucket is missing. */
  async has(key: string): Promise<boolean> {
    const input = { ...this.objectOf(key), Range: "bytes=0-0" };
    const version = await this.request(`GET ${key}`, "s3:GetObject", ["NoSuchKey"], async (client) =>
      required((await client.send(new GetObjectCommand(input))).ETag),
    );
    return version !== null;
  }

  async put(key: string, chunks: readonly Uint8Array[]): Promise<void> {
    const sizeBytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    await new Upload(this.client, this.location, key, sizeBytes).run(chunks).catch((error) => this.fail(error, null));
  }

  close(): void {
    this.client.close();
  }

  private objectOf(key: string): { Bucket: string; Key: string } {
    return { Bucket: this.location.bucket, Key: this.location.prefix + key };
  }

  /** Null if S3 responds with one of the codes. */
  private async request<Result>(
    what: string,
    action: string,
    codes: readonly string[],
    run: (client: S3Client) => Promise<Result>,
  ): Promise<Result | null> {
    let lastingStatus: number | null = null;
    const attempt = (client: S3Client): Promise<Result | null> =>
      run(client).catch((cause: unknown) => {
        const { status, code } = statusOf(cause);
        if (codes.includes(code)) return null;
        lastingStatus = LASTING_STATUSES.includes(status) && !PASSING_CODES.includes(code) ? status : null;
        throw cause;
      });
    return this.client.request(what, action, attempt).catch((error) => this.fail(error, lastingStatus));
  }

  private fail(error: unknown, lastingStatus: number | null): never {
    if (!(error instanceof StoreError)) throw error;
    const message = `S3 bucket ${this.location.bucket}: ${reworded(error.message)}`;
    throw lastingStatus !== null
      ? Object.assign(new Error(message), { status: lastingStatus })
      : new RetriableError(message, { retryAfterMs: this.config["retry.backoff.ms"] });
  }
}

function required(etag: string | undefined): string {
  if (!etag) throw new StoreError("the response has no ETag: is store.url an S3 server?");
  return etag;
}
