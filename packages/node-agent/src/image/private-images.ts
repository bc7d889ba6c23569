import { createHash } from 'node:crypto';
import { digestsOf, hasDigest, imageNamespace, imageOrigin } from '@berth/api';
import { KeyedMutex, writeFileAtomically } from '@berth/world';
import type { Engine, ImageRecord, RegistryCredentials } from '../engine/engine.ts';
import { EngineError, messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { readText } from '../volume/files/agent-files.ts';

/** Credentials that are remembered for one image. A pod with older ones makes the agent ask the registry again. */
const credentialsMax = 100;
/** A further private base image is refused. A start of the agent forgets those that the engine no longer has. */
const guardedMax = 4_096;

/** A pull with credentials that is in progress. Its image counts as private until the outcome is recorded. */
interface OpenPull {
  readonly reference: string;
  /** The id that the reference had before, if any. */
  readonly formerId: string | undefined;
}

interface StoredRecord {
  readonly images: Readonly<Record<string, readonly string[]>>;
  readonly pulls: readonly OpenPull[];
  readonly guarded?: readonly string[];
}

type ImageEngine = Pick<Engine, 'inspectImage' | 'listImages'>;

/**
 * Remembers which images came to this node only with credentials, and which credentials the registry has accepted for
 * them. Images that were pulled without credentials, or loaded in another way, are not recorded and are open to all pods.
 */
export class PrivateImages {
  readonly #path: string;
  readonly #engine: ImageEngine;
  readonly #log: Log;
  /** Hashes of credentials, by image id. */
  readonly #images = new Map<string, readonly string[]>();
  readonly #pulls = new Set<OpenPull>();
  /** The digests of private base images. */
  #guarded = new Set<string>();
  readonly #writes = new KeyedMutex();

  private constructor(path: string, engine: ImageEngine, log: Log) {
    this.#path = path;
    this.#engine = engine;
    this.#log = log;
  }

  static async open(path: string, engine: ImageEngine, log: Log): Promise<PrivateImages> {
    const record = new PrivateImages(path, engine, log);
    const text = await readText(path);
    if (text === undefined) return record;
    const present = await engine.listImages();
    try {
      const { guarded, images, pulls } = JSON.parse(text) as StoredRecord;
      record.#guarded = new Set(guarded).intersection(new Set(present.flatMap(({ names }) => digestsOf(names))));
      for (const { id } of present) if (images[id] !== undefined) record.#images.set(id, [...images[id]]);
      for (const pull of pulls) record.#pulls.add(pull);
    } catch (error) {
      log.warn({ path, error: messageOf(error) }, 'the file is damaged: every image from a registry counts as private');
      for (const image of present) if (imageOrigin(image) !== 'local') record.#images.set(image.id, []);
      record.#guarded = new Set(present.flatMap(({ names }) => digestsOf(names)));
    }
    for (const pull of record.#pulls) await record.#close(pull, undefined);
    return record;
  }

  /** Whether a pod with these credentials may use the image without asking the registry. */
  async mayUse(imageId: string, credentials: readonly RegistryCredentials[]): Promise<boolean> {
    for (const pull of [...this.#pulls])
      if (!this.#images.has(imageId) && pull.formerId !== imageId && (await this.#idOf(pull.reference)) === imageId)
        return false;
    const accepted = this.#images.get(imageId);
    return accepted === undefined || credentials.some((each) => accepted.includes(hashOf(each)));
  }

  /**
   * Before the pull of a private base image. If its layers were uploaded instead, no other namespace could run them. So
   * pods need credentials for it even on a node that verifies no others.
   */
  async guard(reference: string): Promise<void> {
    const guarded = this.#guarded.union(new Set(digestsOf([reference])));
    if (guarded.size > guardedMax) throw new EngineError('invalid', `the node has ${guardedMax} private base images`);
    this.#guarded = guarded;
    await this.#save();
  }

  /** Whether the image is on the node only as a private base image, or also as an image of namespaces. */
  isGuarded({ names }: Pick<ImageRecord, 'names'>): boolean {
    const shared = names.filter((name) => imageNamespace(name) === undefined);
    return shared.length > 0 && shared.every(hasDigest) && new Set(digestsOf(shared)).isSubsetOf(this.#guarded);
  }

  /** Runs a pull and records its outcome. */
  async recording(
    reference: string,
    credentials: RegistryCredentials | undefined,
    pull: () => Promise<void>,
  ): Promise<void> {
    if (credentials === undefined) {
      await pull();
      if (this.#images.delete((await this.#idOf(reference)) ?? '')) await this.#save();
      return;
    }
    const open = { reference, formerId: await this.#idOf(reference) };
    this.#pulls.add(open);
    await this.#save();
    let accepted: RegistryCredentials | undefined;
    try {
      await pull();
      accepted = credentials;
    } finally {
      await this.#close(open, accepted);
    }
  }

  /** If the engine does not respond, the pull stays open, so its image stays private. */
  async #close(pull: OpenPull, accepted: RegistryCredentials | undefined): Promise<void> {
    const id = await this.#idOf(pull.reference);
    // An image that was open to all stays so. Otherwise one pod could lock the others out of it.
    if (id !== undefined && (id !== pull.formerId || this.#images.has(id))) {
      const hashes = new Set([...(this.#images.get(id) ?? []), ...(accepted === undefined ? [] : [hashOf(accepted)])]);
      this.#images.set(id, [...hashes].slice(-credentialsMax));
    }
    this.#pulls.delete(pull);
    await this.#save();
  }

  async #idOf(reference: string): Promise<string | undefined> {
    try {
      return (await this.#engine.inspectImage(reference))?.id;
    } catch (error) {
      if (error instanceof EngineError && error.code === 'invalid') return undefined;
      throw error;
    }
  }

  /** A full disk does not stop pulls: the record in memory still holds. */
  #save(): Promise<void> {
    return this.#writes.run('', async () => {
      const record: StoredRecord = {
        images: Object.fromEntries(this.#images),
        pulls: [...this.#pulls],
        guarded: [...this.#guarded],
      };
      await writeFileAtomically(this.#path, JSON.stringify(record)).catch((error: unknown) =>
        this.#log.warn({ path: this.#path, error: messageOf(error) }, 'cannot save the record of private images'),
      );
    });
  }
}

function hashOf({ password, server, username }: RegistryCredentials): string {
  return createHash('sha256')
    .update(JSON.stringify([server, username, password]))
    .digest('hex');
}
