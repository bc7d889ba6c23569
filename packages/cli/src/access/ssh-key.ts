import { generateKeyPairSync } from 'node:crypto';

export interface SshKeyPair {
  /** `TYPE BASE64`, as in `authorized_keys`. */
  readonly publicKey: string;
  /** In the format of OpenSSH, without a passphrase. */
  readonly privateKey: string;
}

const keyType = 'ssh-ed25519';
const blockBytes = 8;

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Strings of the SSH protocol, each after its length. */
function strings(...values: readonly (Buffer | string)[]): Buffer {
  return Buffer.concat(values.flatMap((value) => [uint32(value.length), Buffer.from(value)]));
}

/** The client must work without `ssh-keygen`. The file PROTOCOL.key of OpenSSH defines the format. */
export function generateSshKey(): SshKeyPair {
  const { d = '', x = '' } = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' });
  const [seed, point] = [Buffer.from(d, 'base64url'), Buffer.from(x, 'base64url')];
  const publicPart = strings(keyType, point);
  const privatePart = Buffer.concat([uint32(0), uint32(0), publicPart, strings(Buffer.concat([seed, point]), '')]);
  const length = (blockBytes - (privatePart.length % blockBytes)) % blockBytes;
  const padding = Buffer.from(Array.from({ length }, (_, index) => index + 1));
  const file = Buffer.concat([
    Buffer.from('openssh-key-v1\0'),
    strings('none', 'none', ''),
    uint32(1),
    strings(publicPart, Buffer.concat([privatePart, padding])),
  ]);
  const label = 'OPENSSH PRIVATE KEY';
  const lines = file.toString('base64').replaceAll(/.{1,70}/g, '$&\n');
  return {
    publicKey: `${keyType} ${publicPart.toString('base64')}`,
    privateKey: `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`,
  };
}
