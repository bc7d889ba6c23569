import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Cidr, cidrContains, parseCidr } from '@berth/api';
import { readStoppedMember, type Store } from '@berth/store';
import { ownBuild } from '@berth/upgrade';
import { messageOf, type World } from '@berth/world';
import type { Logger } from 'pino';
import {
  differingSetting,
  parsed,
  type StoredSettings,
  settingFlags,
  settingNames,
  settingsKey,
  storedSettings,
} from '../cluster/stored-settings.ts';
import type { Joined } from '../join/join-client.ts';
import type { ClusterSettings, Membership } from '../join/join-messages.ts';
import {
  type CertificateAuthority,
  certificateAuthority,
  createCertificateAuthority,
} from '../pki/certificate-authority.ts';
import { readIssuer } from '../pki/cluster-trust.ts';
import { nameError } from '../pki/identity.ts';
import { readFileIfPresent, setAside, unlessUnreadable, writeSecretFile } from '../pki/secret-file.ts';
import { serverCertificatePath, serverKeyPath } from '../pki/server-certificate.ts';
import { generateKeyPair, type KeyPairPem, keyPairOf } from '../pki/x509.ts';
import { writeKeyRing } from '../secrets/key-ring.ts';
import { assertNoMarker } from './server-marker.ts';
import { storeFolder } from './server-store.ts';

/** The server's identity and cluster settings from the data directory, available before the store is opened. */
export interface ServerDataDirectory {
  readonly dataDir: string;
  /** Fixed at the first start. */
  readonly name: string;
  /** `founded`: this server bootstrapped the cluster. `joined`: it joined an existing one. */
  readonly origin: 'founded' | 'joined';
  readonly settings: ClusterSettings;
  /** The CA. */
  readonly authority: CertificateAuthority;
  /** The id of the cluster that this server joined. */
  readonly clusterId?: string;
  /** The Raft membership that this server received when it joined. */
  readonly membership?: Membership;
  /** Whether a store was opened here before. If so, an empty store directory means data loss, not a first start. */
  readonly hasStore: boolean;
  /** Call after the store has been opened. */
  markStoreOpened(): Promise<void>;
}

interface ServerFile {
  /** The cluster version. Earlier releases refuse any value but 1, before they open the store. */
  readonly version: number;
  readonly name: string;
  readonly origin: 'founded' | 'joined';
  readonly settings: ClusterSettings;
  readonly clusterId?: string;
  readonly membership?: Membership;
  readonly hasStore: boolean;
}

export interface ServerDataDirectoryOptions {
  readonly world: World;
  readonly dataDir: string;
  readonly name: string;
  /** The settings for a new cluster. For an existing cluster, they must match the stored ones. */
  readonly settings: Partial<ClusterSettings>;
  /** Joins a cluster. Used if the data directory is empty and `--join` is set. */
  readonly join?: ((keys: KeyPairPem) => Promise<Joined>) | undefined;
  readonly markerFile?: string | undefined;
  /** The store is etcd, not a part of the data directory. */
  readonly hasExternalStore?: boolean;
  readonly log?: Pick<Logger, 'warn'>;
}

const defaultSettings: ClusterSettings = {
  podCidr: '10.244.0.0/16',
  serviceCidr: '10.96.0.0/16',
  clusterDomain: 'cluster.local',
};

/**
 * Loads the identity of this server, or creates it by joining or bootstrapping a cluster. `server.json` is written
 * last, so that a crash leaves a directory that starts from scratch. If the file is missing or damaged but a store
 * exists, as after a restore, it is recreated from the store.
 */
export async function openDataDirectory(options: ServerDataDirectoryOptions): Promise<ServerDataDirectory> {
  const { dataDir, log, world } = options;
  const path = serverFilePath(dataDir);
  const text = await readFileIfPresent(path);
  const file = text === undefined ? undefined : parseServerFile(text);
  if (file !== undefined) return await reopen(options, file);
  const error = nameError(options.name);
  if (error !== undefined) throw new Error(`--name: ${error}`);
  const stored = await readStoppedMember(world, storeFolder(dataDir), storedSettings);
  const hasAuthority = existsSync(keyPath(dataDir));
  if (text !== undefined) {
    if (stored === undefined || !hasAuthority)
      throw new Error(
        `${path} is damaged: restore it from a backup, or delete it and start the server with the flags of its first start`,
      );
    log?.warn({ file: path, keptAs: await setAside(path) }, 'recreating a damaged file from the store');
  }
  if (options.join !== undefined && (stored === undefined || !hasAuthority))
    return await joinExisting(options, options.join);
  const hasCluster = options.hasExternalStore === true ? hasAuthority : stored !== undefined;
  if (!hasCluster) await assertNoMarker(options.markerFile, dataDir);
  return await bootstrapCluster(options, stored);
}

/** Undefined when the text is damaged. */
function parseServerFile(text: string): ServerFile | undefined {
  const file = unlessUnreadable(() => JSON.parse(text) as Partial<ServerFile> | null);
  if (typeof file?.version !== 'number') return undefined;
  const isWhole =
    typeof file.name === 'string' && settingNames.every((name) => typeof file.settings?.[name] === 'string');
  return isWhole || file.version > ownBuild().clusterVersionMax ? (file as ServerFile) : undefined;
}

/** Throws when the store belongs to a cluster with other networks or another domain than this server has. */
export async function checkAgainstStore(
  { dataDir, settings }: ServerDataDirectory,
  store: Pick<Store, 'range'>,
): Promise<void> {
  const [kv] = (await store.range({ from: settingsKey, consistency: { kind: 'local' } })).kvs;
  const stored = kv === undefined ? settings : parsed<ClusterSettings>(kv);
  const field = differingSetting(settings, stored);
  if (field === undefined) return;
  const flags = settingNames.map((name) => `${settingFlags[name]} ${stored[name]}`).join(' ');
  throw new Error(
    `${serverFilePath(dataDir)} has ${field} ${settings[field]}, but the store has ${stored[field]}: delete that file and start the server with ${flags}`,
  );
}

/**
 * After a restore, renames a `server.json` with different settings, so that the next start reads them from the store.
 * Resolves to the new path.
 */
export async function setAsideDifferingHome(
  dataDir: string,
  { settings }: StoredSettings,
): Promise<string | undefined> {
  const file = parseServerFile((await readFileIfPresent(serverFilePath(dataDir))) ?? '');
  if (file === undefined || file.version > ownBuild().clusterVersionMax) return undefined;
  // The restored store may have a lower cluster version. The next start raises the version again if it has not.
  await writeDirectoryVersion(dataDir, 1);
  if (differingSetting(file.settings, settings) === undefined) return undefined;
  return await setAside(serverFilePath(dataDir), 'replaced');
}

/** Records the cluster version in `server.json`, so that builds that do not support it stop before they open the store. */
export async function writeDirectoryVersion(dataDir: string, version: number): Promise<void> {
  const file = parseServerFile((await readFileIfPresent(serverFilePath(dataDir))) ?? '');
  if (file !== undefined && file.version !== version) await writeServerFile(dataDir, { ...file, version });
}

/** Whether a server has bootstrapped or joined a cluster with this data directory. */
export function isInitializedDataDirectory(dataDir: string): boolean {
  return existsSync(serverFilePath(dataDir));
}

async function reopen(options: ServerDataDirectoryOptions, file: ServerFile): Promise<ServerDataDirectory> {
  const { dataDir, name, settings, world } = options;
  if (file.version > ownBuild().clusterVersionMax)
    throw new Error(
      `${serverFilePath(dataDir)} has version ${file.version}: it was written by a newer Berth; install the version of the other servers, or restore a snapshot from before "berth upgrade finalize"`,
    );
  if (file.name !== name)
    throw new Error(
      `${dataDir} belongs to server ${file.name}, not to ${name}: a server keeps its name and its data directory`,
    );
  assertUnchanged(file.settings, settings);
  const ca = await readExistingCa(dataDir, world);
  if (ca === undefined)
    throw new Error(
      `the certificate authority is missing in ${pkiDirectory(dataDir)}: restore ca.crt and ca.key from a backup or another server`,
    );
  return toDataDirectory(dataDir, file, ca);
}

function assertUnchanged(fixed: Partial<ClusterSettings>, given: Partial<ClusterSettings>): void {
  const field = differingSetting(fixed, given);
  if (field === undefined) return;
  throw new Error(
    `${field} was set to ${fixed[field]} when the cluster was created and cannot be changed to ${given[field]}`,
  );
}

/** Bootstraps a cluster, or adopts the existing store whose settings are in `stored`. */
async function bootstrapCluster(
  { dataDir, name, settings: given, world }: ServerDataDirectoryOptions,
  stored: StoredSettings | undefined,
): Promise<ServerDataDirectory> {
  assertUnchanged(stored?.settings ?? {}, given);
  const settings = { ...defaultSettings, ...given, ...stored?.settings };
  const pods = rangeOf('--pod-cidr', settings.podCidr);
  const outside = stored?.nodeCidrs.find((cidr) => !cidrContains(pods, parseCidr(cidr).base));
  if (outside !== undefined)
    throw new Error(
      `a node in the store has the pod network ${outside}, which is not within ${settings.podCidr}: start the server with the --pod-cidr of the cluster`,
    );
  checkSettings(settings);
  const ca = (await readExistingCa(dataDir, world)) ?? (await createCertificateAuthority(world));
  const file: ServerFile = { version: 1, name, origin: 'founded', settings, hasStore: stored !== undefined };
  await write(dataDir, file, ca);
  return toDataDirectory(dataDir, file, ca);
}

/** Reads an existing CA. A restored server is given the original CA, so that clients and nodes keep trusting it. */
async function readExistingCa(dataDir: string, world: World): Promise<CertificateAuthority | undefined> {
  const issuer = await readIssuer(certificatePath(dataDir), keyPath(dataDir));
  return issuer === undefined ? undefined : certificateAuthority(world, issuer);
}

/** The settings are immutable, so they are validated before anything is written. */
function checkSettings({ clusterDomain, podCidr, serviceCidr }: ClusterSettings): void {
  const pods = rangeOf('--pod-cidr', podCidr);
  const services = rangeOf('--service-cidr', serviceCidr);
  if (cidrContains(pods, services.base) || cidrContains(services, pods.base))
    throw new Error(`--pod-cidr ${podCidr} and --service-cidr ${serviceCidr} must not overlap`);
  const error = nameError(clusterDomain);
  if (error !== undefined) throw new Error(`--cluster-domain: ${error}`);
}

function rangeOf(flag: string, text: string): Cidr {
  try {
    return parseCidr(text);
  } catch (error) {
    throw new Error(`${flag}: ${messageOf(error)}`, { cause: error });
  }
}

async function joinExisting(
  { dataDir, name, world }: ServerDataDirectoryOptions,
  join: NonNullable<ServerDataDirectoryOptions['join']>,
): Promise<ServerDataDirectory> {
  const joined = await join(await loadOrCreateKeys(pkiDirectory(dataDir)));
  if (joined.server === undefined) throw new Error('the join response does not contain the credentials for a server');
  const { caKey, membership, secretKeys } = joined.server;
  const file: ServerFile = {
    version: 1,
    name,
    origin: 'joined',
    settings: joined.settings,
    clusterId: joined.clusterId,
    ...(membership === undefined ? {} : { membership }),
    hasStore: false,
  };
  const ca = certificateAuthority(world, { certificate: joined.caCertificate, privateKey: caKey });
  await writeSecretFile(serverCertificatePath(pkiDirectory(dataDir)), joined.certificate);
  if (secretKeys !== undefined) await writeKeyRing(dataDir, secretKeys);
  await write(dataDir, file, ca);
  return toDataDirectory(dataDir, file, ca);
}

/** A retry after a crash must use the same key, because the server name is reserved for it. */
async function loadOrCreateKeys(directory: string): Promise<KeyPairPem> {
  const kept = await readFileIfPresent(serverKeyPath(directory));
  const pair = kept === undefined ? undefined : unlessUnreadable(() => keyPairOf(kept));
  if (pair !== undefined) return pair;
  const keys = await generateKeyPair();
  await writeSecretFile(serverKeyPath(directory), keys.privateKey);
  return keys;
}

function toDataDirectory(dataDir: string, file: ServerFile, ca: CertificateAuthority): ServerDataDirectory {
  const markStoreOpened = async (): Promise<void> => {
    if (!file.hasStore) await writeServerFile(dataDir, { ...file, hasStore: true });
  };
  return { ...file, dataDir, authority: ca, markStoreOpened };
}

async function write(dataDir: string, file: ServerFile, ca: CertificateAuthority): Promise<void> {
  await writeSecretFile(keyPath(dataDir), ca.privateKey);
  await writeSecretFile(certificatePath(dataDir), ca.certificate);
  await writeServerFile(dataDir, file);
}

function writeServerFile(dataDir: string, file: ServerFile): Promise<void> {
  return writeSecretFile(serverFilePath(dataDir), `${JSON.stringify(file, null, 2)}\n`);
}

function serverFilePath(dataDir: string): string {
  return join(dataDir, 'server.json');
}

export function pkiDirectory(dataDir: string): string {
  return join(dataDir, 'pki');
}

function certificatePath(dataDir: string): string {
  return join(pkiDirectory(dataDir), 'ca.crt');
}

function keyPath(dataDir: string): string {
  return join(pkiDirectory(dataDir), 'ca.key');
}
