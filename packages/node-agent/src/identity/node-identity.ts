import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type ServerEntry, serverEntries } from '@berth/api';
import { type agentV1, parseEpoch } from '@berth/wire';
import { writeFileAtomically } from '@berth/world';

export type KnownServer = ServerEntry;

/** An address at which a server has responded. */
export interface WorkingAddress {
  /** `host:port`. */
  readonly address: string;
  /** What the host resolved to. */
  readonly ip: string;
}

/** The server list as stored on disk. */
export interface ServerList {
  /** The list that a server sent last. */
  readonly current: readonly KnownServer[];
  /** Previously known servers, newest first. They are tried if no current server responds. */
  readonly former: readonly KnownServer[];
  /** By advertised address, for those that this node reaches at another one. */
  readonly translations?: Readonly<Record<string, WorkingAddress>>;
}

export interface ClusterSettings {
  readonly podCidr: string;
  readonly serviceCidr: string;
  readonly clusterDomain: string;
}

/** What a node stores after joining: its credentials, the CA and the server addresses. */
export interface NodeIdentity {
  readonly nodeName: string;
  readonly clusterId: string;
  readonly privateKey: string;
  readonly certificate: string;
  readonly caCertificate: string;
  readonly servers: readonly KnownServer[];
  readonly settings: ClusterSettings;
}

/** The record that the node was removed from the cluster. */
export interface Removal {
  /** The ID of the join token that the agent had at removal. The node cannot rejoin with that token. */
  readonly token?: string;
}

const identityDirectory = 'identity';
const identityFile = 'identity.json';
const epochFile = 'epoch.json';
const removalFile = 'removed.json';

/** Whether the node with this data directory has joined and was not removed since: then it needs no token. */
export function isMember(dataDir: string): boolean {
  const has = (file: string): boolean => existsSync(join(dataDir, identityDirectory, file));
  return has(identityFile) && !has(removalFile);
}

/**
 * The identity files in a node's data directory. Each is written atomically (temporary file, fsync, rename) with mode
 * 0600.
 */
export class IdentityFiles {
  readonly #directory: string;
  /** One file is written at a time. */
  #writing: Promise<void> = Promise.resolve();

  constructor(dataDir: string) {
    this.#directory = join(dataDir, identityDirectory);
  }

  /** Undefined when the node has not joined yet. Throws when the file is damaged. */
  async load(): Promise<NodeIdentity | undefined> {
    const text = await this.#read(identityFile);
    if (text === undefined) return undefined;
    try {
      const identity = JSON.parse(text) as NodeIdentity;
      if (!new X509Certificate(identity.certificate).checkPrivateKey(createPrivateKey(identity.privateKey)))
        throw new Error('the key does not belong to the certificate');
      return identity;
    } catch (error) {
      const path = join(this.#directory, identityFile);
      throw new Error(
        `${path} is damaged: restore it from a backup. Or delete only this file, run "berth node remove" for this node, and start the agent with a new token`,
        { cause: error },
      );
    }
  }

  /** Key and certificate change together: one file. */
  async save(identity: NodeIdentity): Promise<void> {
    await this.#write(identityFile, `${JSON.stringify(identity, undefined, 2)}\n`);
    await rm(join(this.#directory, 'joining.key'), { force: true });
    await rm(join(this.#directory, removalFile), { force: true });
  }

  /**
   * Marks this identity as permanently revoked. `token` is the ID of the join token that the agent was started with.
   */
  async saveRemoval(removal: Removal): Promise<void> {
    await this.#write(removalFile, `${JSON.stringify(removal)}\n`);
  }

  /** Undefined unless the node is known to have been removed. */
  async loadRemoval(): Promise<Removal | undefined> {
    const text = await this.#read(removalFile);
    try {
      return text === undefined ? undefined : ((JSON.parse(text) as Removal | null) ?? {});
    } catch {
      // A damaged file still says that the node was removed.
      return {};
    }
  }

  /** Undefined if the file is missing or damaged. The identity still holds the list from joining. */
  async loadServers(): Promise<ServerList | undefined> {
    const text = await this.#read('servers.json');
    if (text === undefined) return undefined;
    try {
      const { current, former, translations } = JSON.parse(text) as Partial<ServerList>;
      return {
        current: serverEntries(current),
        former: serverEntries(former),
        ...(translations && { translations: parseTranslations(translations) }),
      };
    } catch {
      return undefined;
    }
  }

  async saveServers(list: ServerList): Promise<void> {
    await this.#write('servers.json', `${JSON.stringify(list, undefined, 2)}\n`);
  }

  /** Undefined unless the node has seen a recovery or restore of this cluster. Throws when the file is damaged. */
  async loadEpoch(clusterId: string): Promise<agentV1.Epoch | undefined> {
    const text = await this.#read(epochFile);
    if (text === undefined) return undefined;
    const epoch = parseEpoch(text);
    if (epoch === undefined)
      throw new Error(
        `${join(this.#directory, epochFile)} is damaged: copy it from another node. Or delete it, if no server from before a recovery or restore is running`,
      );
    return (JSON.parse(text) as Partial<NodeIdentity>).clusterId === clusterId ? epoch : undefined;
  }

  async saveEpoch(clusterId: string, epoch: agentV1.Epoch): Promise<void> {
    await this.#write(epochFile, `${JSON.stringify({ clusterId, ...epoch })}\n`);
  }

  /** Saved before joining, so that the request can be repeated with the same key if the response is lost. */
  async saveJoiningKey(privateKey: string): Promise<void> {
    await this.#write('joining.key', privateKey);
  }

  /** A damaged key counts as none. */
  async loadJoiningKey(): Promise<string | undefined> {
    const text = await this.#read('joining.key');
    try {
      createPrivateKey(text ?? '');
      return text;
    } catch {
      return undefined;
    }
  }

  async #read(name: string): Promise<string | undefined> {
    try {
      return await readFile(join(this.#directory, name), 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  }

  #write(name: string, text: string): Promise<void> {
    const written = this.#writing.then(() => this.#replace(name, text));
    this.#writing = written.catch(() => undefined);
    return written;
  }

  async #replace(name: string, text: string): Promise<void> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await chmod(this.#directory, 0o700);
    await writeFileAtomically(join(this.#directory, name), text, { durable: true });
  }
}

function parseTranslations(saved: object): Record<string, WorkingAddress> {
  const isValid = (to: Partial<WorkingAddress> | null) => typeof to?.address === 'string' && typeof to.ip === 'string';
  return Object.fromEntries(Object.entries(saved).filter(([, to]) => isValid(to)));
}
