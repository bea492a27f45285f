/**
 * A TLS 1.3 client (RFC 8446) for load only: it checks no certificate and keeps nothing secret.
 * Node's client needs more CPU for a handshake than the broker, so one process of them measures itself.
 * This one has the private key 1 and needs no curve arithmetic. The broker does a full P-384 handshake.
 */
import {
  createCipheriv,
  createDecipheriv,
  createECDH,
  createHash,
  createHmac,
  randomBytes,
} from "node:crypto";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";

const RECORD = { handshake: 22, data: 23 };
const MESSAGE = { clientHello: 1, certificate: 11, certificateRequest: 13, finished: 20 };
const EXTENSION = { groups: 10, signatures: 13, alpn: 16, versions: 43, keyShare: 51 };
const [TLS_1_2, TLS_1_3, AES_256_GCM_SHA384, P_384] = [0x0303, 0x0304, 0x1302, 24];
const [ECDSA_SHA256, RSA_PSS_SHA256] = [0x0403, 0x0804];
const [HEADER_BYTES, TAG_BYTES, HASH_BYTES, COORDINATE_BYTES] = [5, 16, 48, 48];
const EMPTY: Buffer = Buffer.alloc(0);
const ZEROS = Buffer.alloc(HASH_BYTES);

const join = (...parts: Buffer[]): Buffer => Buffer.concat(parts);
const u16 = (value: number): Buffer => Buffer.of(value >> 8, value);
const sized8 = (bytes: Buffer): Buffer => join(Buffer.of(bytes.length), bytes);
const sized16 = (bytes: Buffer): Buffer => join(u16(bytes.length), bytes);
const message = (type: number, body: Buffer): Buffer => join(Buffer.of(type, 0), sized16(body));
const header = (type: number, size: number): Buffer =>
  join(Buffer.of(type), u16(TLS_1_2), u16(size));
const hash = (bytes: Buffer): Buffer => createHash("sha384").update(bytes).digest();
const hmac = (key: Buffer, bytes: Buffer): Buffer =>
  createHmac("sha384", key).update(bytes).digest();

function expand(secret: Buffer, label: string, context = EMPTY, size = HASH_BYTES): Buffer {
  const info = join(u16(size), sized8(Buffer.from(`tls13 ${label}`)), sized8(context));
  return hmac(secret, join(info, Buffer.of(1))).subarray(0, size);
}

const ecdh = createECDH("secp384r1");
ecdh.setPrivateKey(Buffer.of(1));
const KEY_SHARE = join(u16(P_384), sized16(ecdh.getPublicKey()));
/** The group, the length and the point format, which the broker's share begins with too. */
const SHARE_PREFIX = KEY_SHARE.subarray(0, -2 * COORDINATE_BYTES);

function clientHello(alpn: string | undefined): Buffer {
  const extension = (type: number, body: Buffer): Buffer => join(u16(type), sized16(body));
  const extensions = join(
    extension(EXTENSION.versions, sized8(u16(TLS_1_3))),
    extension(EXTENSION.groups, sized16(u16(P_384))),
    extension(EXTENSION.signatures, sized16(join(u16(ECDSA_SHA256), u16(RSA_PSS_SHA256)))),
    extension(EXTENSION.keyShare, sized16(KEY_SHARE)),
    alpn ? extension(EXTENSION.alpn, sized16(sized8(Buffer.from(alpn)))) : EMPTY,
  );
  const [noSession, noCompression] = [sized8(EMPTY), sized8(Buffer.of(0))];
  const suites = sized16(u16(AES_256_GCM_SHA384));
  return message(
    MESSAGE.clientHello,
    join(u16(TLS_1_2), randomBytes(32), noSession, suites, noCompression, sized16(extensions)),
  );
}

/** Encrypts or decrypts the records of one direction. */
function trafficKeys(secret: Buffer) {
  const [key, iv] = [expand(secret, "key", EMPTY, 32), expand(secret, "iv", EMPTY, 12)];
  let sequence = 0;
  const nonce = (): Buffer => join(iv.subarray(0, 10), u16(iv.readUInt16BE(10) ^ sequence++));
  return {
    secret,
    seal(type: number, body: Buffer): Buffer {
      const head = header(RECORD.data, body.length + 1 + TAG_BYTES);
      const cipher = createCipheriv("aes-256-gcm", key, nonce()).setAAD(head);
      return join(
        head,
        cipher.update(join(body, Buffer.of(type))),
        cipher.final(),
        cipher.getAuthTag(),
      );
    },
    open(sealed: Buffer) {
      const plain = createDecipheriv("aes-256-gcm", key, nonce()).update(
        sealed.subarray(0, -TAG_BYTES),
      );
      return { type: plain.at(-1), body: plain.subarray(0, -1) };
    },
  };
}

/** Emits "secureConnect". Write only after that, and at most 16 KiB at a time. */
export function connectLight(socket: Socket, alpn: string | undefined): Duplex {
  let transcript = clientHello(alpn);
  let secret = hmac(ZEROS, ZEROS);
  let keys: Record<"own" | "peer", ReturnType<typeof trafficKeys>>;
  /** An empty list, if the broker asks for one. */
  let certificates = EMPTY;
  let unread = EMPTY;
  const stream = new Duplex({
    read: () => undefined,
    writev: (chunks, done) =>
      socket.write(keys.own.seal(RECORD.data, join(...chunks.map(({ chunk }) => chunk))), done),
  });
  const nextKeys = (stage: "hs" | "ap", input: Buffer): void => {
    secret = hmac(expand(secret, "derived", hash(EMPTY)), input);
    const digest = hash(transcript);
    const of = (side: string) => trafficKeys(expand(secret, `${side} ${stage} traffic`, digest));
    keys = { own: of("c"), peer: of("s") };
  };
  const onServerHello = (hello: Buffer): void => {
    transcript = join(transcript, hello);
    // With the private key 1, the shared secret is the x coordinate of the broker's share.
    const at = hello.indexOf(SHARE_PREFIX) + SHARE_PREFIX.length;
    nextKeys("hs", hello.subarray(at, at + COORDINATE_BYTES));
  };
  const onSealed = (sealed: Buffer): void => {
    const { type, body } = keys.peer.open(sealed);
    if (type === RECORD.data) stream.push(body);
    if (type !== RECORD.handshake) return;
    transcript = join(transcript, body);
    // OpenSSL sends each handshake message in its own record.
    if (body[0] === MESSAGE.certificateRequest)
      certificates = message(MESSAGE.certificate, Buffer.alloc(4));
    if (body[0] !== MESSAGE.finished) return;
    const proof = hmac(expand(keys.own.secret, "finished"), hash(join(transcript, certificates)));
    socket.write(
      keys.own.seal(RECORD.handshake, join(certificates, message(MESSAGE.finished, proof))),
    );
    nextKeys("ap", ZEROS);
    stream.emit("secureConnect");
  };
  socket.on("data", (bytes: Buffer) => {
    unread = join(unread, bytes);
    while (unread.length >= HEADER_BYTES) {
      const end = HEADER_BYTES + unread.readUInt16BE(3);
      if (unread.length < end) return;
      if (unread[0] === RECORD.handshake) onServerHello(unread.subarray(HEADER_BYTES, end));
      if (unread[0] === RECORD.data) onSealed(unread.subarray(HEADER_BYTES, end));
      unread = unread.subarray(end);
    }
  });
  socket.write(join(header(RECORD.handshake, transcript.length), transcript));
  return stream.once("close", () => socket.destroy());
}
