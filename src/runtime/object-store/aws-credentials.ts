/**
 * AWS credentials from the environment, or else from the file that AWS_SHARED_CREDENTIALS_FILE names. The file is read
 * for each request, so temporary credentials can be renewed without a restart. No metadata service is contacted.
 */
import { readFile } from "node:fs/promises";
import { StoreError } from "../../../base/object-store.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** @throws StoreError if there are none */
export async function awsCredentials(environment: Environment): Promise<AwsCredentials> {
  const fromEnvironment = credentialsIn((name) => environment[name.toUpperCase()]);
  if (fromEnvironment !== null) return fromEnvironment;
  const path = environment.AWS_SHARED_CREDENTIALS_FILE;
  if (!path) {
    throw new StoreError(
      "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE",
    );
  }
  const text = await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    throw new StoreError(`cannot read AWS_SHARED_CREDENTIALS_FILE ${path}: ${error.code}`);
  });
  const profile = environment.AWS_PROFILE || "default";
  const values = sectionOf(text, profile);
  const fromFile = credentialsIn((name) => values.get(name));
  if (fromFile === null) throw new StoreError(`${path} has no credentials for profile ${profile}`);
  return fromFile;
}

function credentialsIn(get: (name: string) => string | undefined): AwsCredentials | null {
  const accessKeyId = get("aws_access_key_id");
  const secretAccessKey = get("aws_secret_access_key");
  const sessionToken = get("aws_session_token");
  if (!accessKeyId || !secretAccessKey) return null;
  return { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) };
}

function sectionOf(text: string, wanted: string): Map<string, string> {
  const values = new Map<string, string>();
  let section = "";
  for (const line of text.split("\n")) {
    section = /^\s*\[(.*)\]/.exec(line)?.[1]?.trim() ?? section;
    const [, name, value] = /^\s*(\w+)\s*=\s*(\S+)/.exec(line) ?? [];
    if (section === wanted && name !== undefined && value !== undefined) values.set(name.toLowerCase(), value);
  }
  return values;
}
