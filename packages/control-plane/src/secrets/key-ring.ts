import { join } from 'node:path';
import { readFileIfPresent, setAside, unlessUnreadable, writeSecretFile } from '../pki/secret-file.ts';
import { type SecretKey, secretKey } from './encrypted-value.ts';

/** The format of the keys on disk and in the join response. */
export interface KeyRingFile {
  readonly version: 1;
  /** The id of the key that encrypts new writes. Absent while some server could not decrypt them. */
  readonly writing?: string;
  /** Base64. */
  readonly keys: readonly string[];
  /** The ids of keys that an administrator has declared lost. */
  readonly lost?: readonly string[];
}

const noKeys: KeyRingFile = { version: 1, keys: [] };

function keyRingPath(dataDir: string): string {
  return join(dataDir, 'pki', 'secret-keys.json');
}

export function writeKeyRing(dataDir: string, file: KeyRingFile): Promise<void> {
  return writeSecretFile(keyRingPath(dataDir), `${JSON.stringify(file, null, 2)}\n`);
}

export async function readKeyRing(dataDir: string): Promise<KeyRingFile> {
  const text = await readFileIfPresent(keyRingPath(dataDir));
  if (text === undefined) return noKeys;
  const file = parseKeyRing(text);
  if (file === undefined)
    throw new Error(
      `${keyRingPath(dataDir)} is damaged, and Secrets cannot be read without it: copy it from another server of the cluster, or from a backup`,
    );
  if (file.version === 1) return file;
  throw new Error(`${keyRingPath(dataDir)} has version ${file.version}: it was written by a newer Berth`);
}

/**
 * For a server that can fetch the keys from its peers. Renames a damaged file and resolves to its new path, or
 * undefined if it is intact.
 */
export async function setAsideDamagedKeyRing(dataDir: string): Promise<string | undefined> {
  const text = await readFileIfPresent(keyRingPath(dataDir));
  return text === undefined || parseKeyRing(text) !== undefined ? undefined : await setAside(keyRingPath(dataDir));
}

/** Undefined when the text is damaged. */
function parseKeyRing(text: string): KeyRingFile | undefined {
  return unlessUnreadable(() => {
    const file = JSON.parse(text) as KeyRingFile;
    if (file.version !== 1) return typeof file.version === 'number' ? file : undefined;
    // The id of a key is derived from it, so an altered key is noticed here.
    return keysOf(file).has(file.writing ?? '') || file.writing === undefined ? file : undefined;
  });
}

/** This server's encryption keys for Secrets. Every change is written to disk before it takes effect. */
export class KeyRing {
  readonly #dataDir: string;
  #file: KeyRingFile;
  #keys: ReadonlyMap<string, SecretKey>;
  #changing: Promise<void> = Promise.resolve();

  private constructor(dataDir: string, file: KeyRingFile) {
    this.#dataDir = dataDir;
    this.#file = file;
    this.#keys = keysOf(file);
  }

  static async open(dataDir: string): Promise<KeyRing> {
    return new KeyRing(dataDir, await readKeyRing(dataDir));
  }

  /** The key for new writes, or undefined while encryption is not enabled yet. */
  get writing(): SecretKey | undefined {
    return this.key(this.#file.writing ?? '');
  }

  /** The keys to send to a joining server. */
  get file(): KeyRingFile {
    return this.#file;
  }

  key(id: string): SecretKey | undefined {
    return this.#keys.get(id);
  }

  isLost(id: string): boolean {
    return this.#file.lost?.includes(id) === true;
  }

  /** Adds a key for decryption. */
  addKey(key: SecretKey): Promise<void> {
    return this.#change((file) => {
      if (this.#keys.has(key.id)) return file;
      return { ...file, keys: [...file.keys, Buffer.from(key.bytes).toString('base64')] };
    });
  }

  /** Selects an existing key for new writes. */
  writeWith(id: string): Promise<void> {
    return this.#change((file) => (file.writing === id ? file : { ...file, writing: id }));
  }

  keepOnly(ids: readonly string[]): Promise<void> {
    return this.#change((file) => {
      const keys = file.keys.filter((text) => ids.includes(secretKey(Buffer.from(text, 'base64')).id));
      return keys.length === file.keys.length ? file : { ...file, keys };
    });
  }

  #change(next: (file: KeyRingFile) => KeyRingFile): Promise<void> {
    const change = this.#changing.then(async () => {
      const file = next(this.#file);
      if (file === this.#file) return;
      await writeKeyRing(this.#dataDir, file);
      this.#keys = keysOf(file);
      this.#file = file;
    });
    this.#changing = change.catch(() => undefined);
    return change;
  }
}

function keysOf({ keys }: KeyRingFile): ReadonlyMap<string, SecretKey> {
  return new Map(keys.map((text) => secretKey(Buffer.from(text, 'base64'))).map((key) => [key.id, key]));
}
