import { type OverlayKeys, overlayKeyRoles } from '@berth/api/overlay';
import type { DeviceKey, DeviceKeys, KeyPair } from './overlay-state.ts';

const keyLifetimeMs: number = 7 * 24 * 3600 * 1000;
/** The tunnels of one key recover before the next key is replaced. */
const pauseMs = 3000;

export interface RotationInput {
  /** This node's keys as the servers publish them. */
  readonly published: OverlayKeys | undefined;
  readonly rotationRequest: string;
  /** A key expires only while all nodes would learn its successor. A request does not wait for that. */
  readonly mayRotateKeys: boolean;
  readonly nowMs: number;
  readonly newKeyPair: () => KeyPair;
}

/** The public keys to report to the servers. */
export function reportedKeys({ mesh, client, relay }: DeviceKeys): OverlayKeys {
  const publicKey = ({ next, current }: DeviceKey) => (next ?? current).publicKey;
  return { mesh: publicKey(mesh), client: publicKey(client), relay: publicKey(relay) };
}

/**
 * Advances the rotation by one step, for one key at a time. A node uses a new key only when the servers have published
 * it, which is when its peers learn it too.
 */
export function rotatedKeys(keys: DeviceKeys, input: RotationInput): DeviceKeys {
  const { published, rotationRequest, mayRotateKeys, nowMs } = input;
  for (const role of overlayKeyRoles) {
    const { next } = keys[role];
    if (next === undefined) continue;
    if (published?.[role] !== next.publicKey) return keys;
    return { ...keys, [role]: { current: next, createdAtMs: nowMs, rotationRequest: keys[role].rotationRequest } };
  }
  // The clock may have been set back.
  const ageMs = ({ createdAtMs }: DeviceKey) => Math.abs(nowMs - createdAtMs);
  if (published === undefined || Object.values(keys).some((key) => ageMs(key) < pauseMs)) return keys;
  const role = overlayKeyRoles.find((each) => {
    const isRequested = rotationRequest !== '' && keys[each].rotationRequest !== rotationRequest;
    return isRequested || (mayRotateKeys && ageMs(keys[each]) >= keyLifetimeMs);
  });
  return role === undefined ? keys : { ...keys, [role]: { ...keys[role], next: input.newKeyPair(), rotationRequest } };
}
