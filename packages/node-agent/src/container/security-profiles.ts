import { join } from 'node:path';
import { annotatedAppArmorProfile, type Container, type Pod } from '@berth/api';
import type { ContainerSecurity } from '../engine/container-spec.ts';
import { messageOf } from '../engine/engine-error.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import { readText } from '../volume/files/agent-files.ts';

/** The node's support for profiles of type `Localhost`. */
export interface NodeProfiles {
  /** The agent's own path of the directory with seccomp profiles. */
  readonly seccompDirectory: string;
  /** As `EngineInfo.securityFeatures`. */
  readonly features: readonly string[];
}

/** A container never starts without the profile that it asks for. */
export async function securityProfiles(
  pod: Pod,
  container: Container,
  node: NodeProfiles,
): Promise<Pick<ContainerSecurity, 'appArmor' | 'seccomp'>> {
  return { seccomp: await seccompOf(pod, container, node), appArmor: appArmorOf(pod, container, node) };
}

async function seccompOf(
  { spec }: Pod,
  container: Container,
  node: NodeProfiles,
): Promise<ContainerSecurity['seccomp']> {
  const { localhostProfile = '', type } =
    container.securityContext?.seccompProfile ?? spec.securityContext?.seccompProfile ?? {};
  if (type !== 'Localhost') return type === 'Unconfined' ? 'unconfined' : 'default';
  const reject = (why: string) => profileError('seccomp', localhostProfile, why);
  if (!node.features.includes('seccomp')) throw reject('the container engine of this node does not support seccomp');
  const path = join(node.seccompDirectory, join('/', localhostProfile));
  const text = await readText(path).catch((error: unknown) => {
    throw reject(messageOf(error));
  });
  if (text === undefined) throw reject(`this node has no file ${path}`);
  if (!isJsonObject(text)) throw reject(`${path} must contain a JSON object`);
  return { json: text };
}

function isJsonObject(text: string): boolean {
  try {
    return JSON.parse(text).constructor === Object;
  } catch {
    return false;
  }
}

/** Pods that an earlier version has stored may have the legacy annotation without the field. */
function appArmorOf({ metadata, spec }: Pod, container: Container, node: NodeProfiles): ContainerSecurity['appArmor'] {
  const { localhostProfile: name = '', type } =
    container.securityContext?.appArmorProfile ??
    annotatedAppArmorProfile(metadata, container.name) ??
    spec.securityContext?.appArmorProfile ??
    {};
  if (type !== 'Localhost') return type === 'Unconfined' ? 'unconfined' : 'default';
  // Pod Security allows every Localhost profile, but the engine reads this name as "no profile".
  if (name === 'unconfined') throw profileError('AppArmor', name, 'use the type Unconfined to run without a profile');
  // The engine would silently ignore the profile.
  if (!node.features.includes('apparmor')) throw profileError('AppArmor', name, 'AppArmor is not enabled on this node');
  return { name };
}

function profileError(kind: string, name: string, why: string): PodStepError {
  return new PodStepError('CreateContainerConfigError', `the ${kind} profile "${name}" cannot be applied: ${why}`);
}
