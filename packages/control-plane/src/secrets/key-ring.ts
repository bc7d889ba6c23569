import { join } from 'node:path';
import { readFileIfPresent, setAside, unlessUnreadable, writeSecretFile } from '../security/secret-file.ts';
import { type SecretKey, secretKey } from './sealed-value.ts';

/** How keys lie on a disk, and travel to a server that joins. */
export interface KeyRingFile {
  readonly version: 1;
  /** Id of the key that encrypts what is written; absent as long as there is a server that could not read it. */
  readonly writing?: string;
  /** Base64. */
  readonly keys: readonly string[];
  /** Ids of keys that nobody has any more, as an operator has said. */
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

/** For a server that can fetch the keys from other servers. Resolves to where a damaged file is kept; undefined when it is not damaged. */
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

/** The keys that this server encrypts Secrets with. Every change is on disk before it counts. */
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

  /** Encrypts what is written from now on; undefined while nothing is encrypted yet. */
  get writing(): SecretKey | undefined {
    return this.key(this.#file.writing ?? '');
  }

  /** For a server that joins. */
  get file(): KeyRingFile {
    return this.#file;
  }

  key(id: string): SecretKey | undefined {
    return this.#keys.get(id);
  }

  isLost(id: string): boolean {
    return this.#file.lost?.includes(id) === true;
  }

  /** From then on values that it encrypted can be read. */
  learn(key: SecretKey): Promise<void> {
    return this.#change((file) => {
      if (this.#keys.has(key.id)) return file;
      return { ...file, keys: [...file.keys, Buffer.from(key.bytes).toString('base64')] };
    });
  }

  /** What is written from now on is encrypted with this key, which is there already. */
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
