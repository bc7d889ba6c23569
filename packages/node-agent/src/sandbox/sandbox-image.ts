import { createHash } from 'node:crypto';
import { ensureBuiltImage } from '../engine/built-image.ts';
import type { Engine } from '../engine/engine.ts';
import { type Architecture, sandboxProgram } from './sandbox-program.ts';

const programPath = 'sandbox';
export const sandboxRepository = 'berth.dev/sandbox';

/** The tag is the hash of the program, so that a changed program gets a new image. */
function sandboxImageReference(architecture: Architecture): string {
  const hash = createHash('sha256').update(sandboxProgram(architecture)).digest('hex');
  return `${sandboxRepository}:${hash.slice(0, 16)}`;
}

/** Builds the sandbox image from the embedded program if the engine lacks it. Returns its reference. */
export async function ensureSandboxImage(engine: Engine, architecture: Architecture): Promise<string> {
  const reference = sandboxImageReference(architecture);
  await ensureBuiltImage(engine, {
    reference,
    architecture,
    entrypoint: [`/${programPath}`],
    purpose: 'sandbox',
    files: async () => [{ name: programPath, mode: 0o755, content: sandboxProgram(architecture) }],
  });
  return reference;
}
