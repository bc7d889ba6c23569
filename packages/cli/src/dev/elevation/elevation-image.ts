import { createHash } from 'node:crypto';
import Docker from 'dockerode';
import { ensureImage } from '../host-engine.ts';
import { type Architecture, elevationProgram } from './elevation-program.ts';

const elevationRepository = 'berth.dev/elevate';
const programPath = 'elevate';

/** Builds the image from the embedded program if the engine lacks it, and returns its reference. */
export async function ensureElevationImage(socketPath: string): Promise<string> {
  const engine = new Docker({ socketPath });
  const { Arch } = await engine.version();
  if (Arch !== 'amd64' && Arch !== 'arm64')
    throw new Error(`unsupported engine architecture ${Arch}; Berth supports amd64 and arm64`);
  const program = elevationProgram(Arch satisfies Architecture);
  const tag = createHash('sha256').update(program).digest('hex').slice(0, 16);
  const reference = `${elevationRepository}:${tag}`;
  await ensureImage(socketPath, {
    reference,
    architecture: Arch,
    entrypoint: [`/${programPath}`],
    purpose: 'elevation',
    files: async () => [{ name: programPath, mode: 0o755, content: program }],
  });
  return reference;
}
