import { generateKeyPairSync } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { OverlayKeyRole } from '@berth/api/overlay';
import { writeFileAtomically } from '@berth/world';
import { undefinedIfMissing } from '../host/missing-file.ts';
import type { PathChoice } from './path-prober.ts';

/** In base64, as WireGuard writes keys. */
export interface KeyPair {
  readonly privateKey: string;
  readonly publicKey: string;
}

export interface DeviceKey {
  readonly current: KeyPair;
  /** Reported to the servers, and used as soon as they have published it. */
  readonly next?: KeyPair;
  readonly createdAtMs: number;
  /** The value of the Node's rotation annotation when the key was made. */
  readonly rotationRequest: string;
}

export type DeviceKeys = Readonly<Record<OverlayKeyRole, DeviceKey>>;

/** What the overlay remembers across restarts of the agent and the machine. */
export interface OverlayState {
  readonly keys: DeviceKeys;
  /** The node's pods have used plain routes to all peers, and the overlay has not been applied since. */
  readonly usedPlainRoutes: boolean;
  /** Peers that keep their plain route until a probed path has replaced it. */
  readonly plainPeers: readonly string[];
  readonly choices: Readonly<Record<string, PathChoice>>;
  /** The relay of each relay link, or an empty string. */
  readonly relaySlots: readonly string[];
  /** The last working endpoints, by `TUNNEL/PEER`. */
  readonly endpoints: Readonly<Record<string, string>>;
  readonly isBehindNat: boolean;
}

export function newKeyPair(): KeyPair {
  const { d = '', x = '' } = generateKeyPairSync('x25519').privateKey.export({ format: 'jwk' });
  const base64 = (text: string) => Buffer.from(text, 'base64url').toString('base64');
  return { privateKey: base64(d), publicKey: base64(x) };
}

export function newOverlayState(nowMs: number, usedPlainRoutes: boolean): OverlayState {
  const key = (): DeviceKey => ({ current: newKeyPair(), createdAtMs: nowMs, rotationRequest: '' });
  const keys = { mesh: key(), client: key(), relay: key() };
  return { keys, usedPlainRoutes, plainPeers: [], choices: {}, relaySlots: [], endpoints: {}, isBehindNat: false };
}

/** The file `overlay.json` in the agent's data directory. It holds private keys, so only its owner can read it. */
export class OverlayStateFile {
  readonly path: string;
  #written = '';

  constructor(dataDir: string) {
    this.path = join(dataDir, 'overlay.json');
  }

  async load(): Promise<OverlayState | 'missing' | 'damaged'> {
    const text = await readFile(this.path, 'utf8').catch(undefinedIfMissing);
    if (text === undefined) return 'missing';
    try {
      const state = JSON.parse(text) as OverlayState;
      const { mesh, client, relay } = state.keys;
      const hasKeys = [mesh, client, relay].every(({ current }) => current.privateKey.length === 44);
      this.#written = text;
      return hasKeys ? { ...newOverlayState(0, false), ...state } : 'damaged';
    } catch {
      return 'damaged';
    }
  }

  /** Writes only if the state has changed. */
  async save(state: OverlayState): Promise<void> {
    const text = JSON.stringify(state);
    if (text === this.#written) return;
    await writeFileAtomically(this.path, text, { durable: true });
    this.#written = text;
  }
}
