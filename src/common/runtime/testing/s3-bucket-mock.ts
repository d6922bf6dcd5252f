/** A bucket in memory behind the scripted server, with the rules by which real buckets reject a PUT. */
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { type Handler, queryOf } from "./s3-mock.ts";

export interface BucketRules {
  /** Object Lock: a PUT needs a checksum. */
  needsChecksum?: boolean;
  /** A bucket policy that demands this encryption header. */
  needsEncryption?: string;
  conditions?: "ignored" | "notImplemented";
  /** As Ceph: `If-Match` holds only for an ETag without its quotes. */
  matchesBareEtags?: boolean;
  deniesDeletes?: boolean;
  /** This many more PUTs arrive with a flipped byte. */
  flips?: number;
  /** This many more requests get 503 SlowDown. */
  slowDowns?: number;
}

type Reply = readonly [status: number, body?: string | Uint8Array, headers?: Record<string, string>];

const failure = (status: number, code: string): Reply => [status, `<Error><Code>${code}</Code></Error>`];
const md5 = (bytes: Uint8Array): string => createHash("md5").update(bytes).digest("base64");
const etagOf = (bytes: Uint8Array): string => `"${md5(bytes)}"`;

/** For path-style requests, without multipart uploads. A test may change the rules at any time. */
export function bucketMock(rules: BucketRules = {}): { handler: Handler; objects: Map<string, Uint8Array> } {
  const objects = new Map<string, Uint8Array>();
  const takes = (count: "flips" | "slowDowns"): boolean => {
    rules[count] = (rules[count] ?? 0) - 1;
    return rules[count] >= 0;
  };
  const put = (key: string, { headers }: IncomingMessage, sent: Uint8Array): Reply => {
    const body = takes("flips") ? sent.with(0, (sent[0] as number) ^ 1) : sent;
    const [checksum, encryption] = [headers["content-md5"], headers["x-amz-server-side-encryption"]];
    if (rules.needsChecksum && checksum === undefined) return failure(400, "InvalidRequest");
    if (checksum !== undefined && checksum !== md5(body)) return failure(400, "BadDigest");
    if (rules.needsEncryption !== undefined && encryption !== rules.needsEncryption)
      return failure(403, "AccessDenied");
    if (headers["if-none-match"] === "*" && rules.conditions !== "ignored") {
      if (rules.conditions === "notImplemented") return failure(501, "NotImplemented");
      if (objects.has(key)) return failure(412, "PreconditionFailed");
    }
    const before = objects.get(key);
    const matching = before && (rules.matchesBareEtags ? md5(before) : etagOf(before));
    if ((headers["if-match"] ?? matching) !== matching) return failure(412, "PreconditionFailed");
    objects.set(key, body);
    return [200, "", { etag: etagOf(body), ...(encryption && { "x-amz-server-side-encryption": String(encryption) }) }];
  };
  const get = (key: string, { headers }: IncomingMessage): Reply => {
    const bytes = objects.get(key);
    if (bytes === undefined) return failure(404, "NoSuchKey");
    if (headers.range === undefined) return [200, bytes, { etag: etagOf(bytes) }];
    const [from = 0, to = 0] = (headers.range?.match(/\d+/g) ?? []).map(Number);
    const part = bytes.subarray(from, to + 1);
    return [206, part, { "content-range": `bytes ${from}-${from + part.length - 1}/${bytes.length}` }];
  };
  const reply = (request: IncomingMessage, body: Uint8Array): Reply => {
    if (takes("slowDowns")) return failure(503, "SlowDown");
    const key = decodeURIComponent(new URL(request.url ?? "", "http://127.0.0.1").pathname.replace(/^\/[^/]+\//, ""));
    const prefix = queryOf(request).get("prefix");
    if (prefix !== null) {
      const entries = [...objects]
        .filter(([each]) => each.startsWith(prefix))
        .map(([each, { length }]) => `<Contents><Key>${each}</Key><Size>${length}</Size></Contents>`);
      return [200, `<ListBucketResult><IsTruncated>false</IsTruncated>${entries.join("")}</ListBucketResult>`];
    }
    if (request.method === "PUT") return put(key, request, body);
    if (request.method === "GET") return get(key, request);
    if (rules.deniesDeletes) return failure(403, "AccessDenied");
    objects.delete(key);
    return [204];
  };
  const handler: Handler = async (response, request) => {
    const [status, body = "", headers] = reply(request, Buffer.concat(await Array.fromAsync(request)));
    response.writeHead(status, { "content-length": body.length, ...headers }).end(body);
  };
  return { handler, objects };
}
