import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { unfinishedSuffix, writeFileAtomically } from '@berth/world';
import { listNames, readText, removeFile } from '../volume/files/agent-files.ts';

/** What the sandbox of a pod would have been created with, and Docker cannot change on a spare one. */
export interface SandboxClaim {
  readonly labels: Readonly<Record<string, string>>;
  readonly hostname: string;
}

/** The directory of the claims in the agent's data directory. */
export const claimsDirectory = 'sandboxes';

/** One file for each spare sandbox that was given to a pod, named by its container ID. */
export class SandboxClaims {
  readonly #directory: string;
  readonly #claims = new Map<string, SandboxClaim>();

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async open(dataDir: string): Promise<SandboxClaims> {
    const claims = new SandboxClaims(join(dataDir, claimsDirectory));
    for (const name of await listNames(claims.#directory)) {
      const path = join(claims.#directory, name);
      const claim = name.endsWith(unfinishedSuffix) ? undefined : parseClaim((await readText(path)) ?? '');
      if (claim === undefined) await removeFile(path);
      else claims.#claims.set(name, claim);
    }
    return claims;
  }

  get(containerId: string): SandboxClaim | undefined {
    return this.#claims.get(containerId);
  }

  ids(): readonly string[] {
    return [...this.#claims.keys()];
  }

  /** The claim is visible at once. The file is not synced: if a power loss damages it, the pod gets a new sandbox. */
  async add(containerId: string, claim: SandboxClaim): Promise<void> {
    this.#claims.set(containerId, claim);
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await writeFileAtomically(join(this.#directory, containerId), JSON.stringify(claim));
  }

  async remove(containerId: string): Promise<void> {
    await removeFile(join(this.#directory, containerId));
    this.#claims.delete(containerId);
  }
}

/** Undefined for a file that a power loss has damaged. */
function parseClaim(text: string): SandboxClaim | undefined {
  try {
    const { hostname, labels } = JSON.parse(text) as Partial<SandboxClaim>;
    return typeof hostname === 'string' && typeof labels === 'object' ? { hostname, labels } : undefined;
  } catch {
    return undefined;
  }
}
