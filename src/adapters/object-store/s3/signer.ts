/**
 * The library's signer, with hashes that are computed on the calling thread. The library uses WebCrypto,
 * whose trips to the thread pool cost several times as much as the hashes.
 */
import { createHmac, hash } from "node:crypto";
import { AwsV4Signer } from "aws4fetch";

export class Signer extends AwsV4Signer {
  override async signature(): Promise<string> {
    const { credentialString: scope, datetime, secretAccessKey } = this;
    const request = hash("sha256", await this.canonicalString());
    const key = [datetime.slice(0, 8), this.region, this.service, "aws4_request"].reduce(
      hmac,
      Buffer.from(`AWS4${secretAccessKey}`),
    );
    return hmac(key, ["AWS4-HMAC-SHA256", datetime, scope, request].join("\n")).toString("hex");
  }
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}
