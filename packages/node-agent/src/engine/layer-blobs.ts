// The containerd image store loads an archive without the blobs that it has, if the manifest names them exactly. Its API
// shows no manifest, so each loaded image has that list as an annotation.
import { createHash } from 'node:crypto';

/** An OCI descriptor. */
export interface StoredBlob {
  readonly mediaType: string;
  /** Of the bytes as they are stored, which may be compressed. */
  readonly digest: string;
  readonly size: number;
}

const annotation = 'dev.berth.layers';
const typePrefix = 'application/vnd.oci.image';

export function layerType(compression: 'gzip' | 'zstd' | undefined): string {
  return `${typePrefix}.layer.v1.tar${compression === undefined ? '' : `+${compression}`}`;
}

/** The blobs of an image's layers, lowest first, from the annotations of its OCI descriptor. */
export function layerBlobsIn(
  imageAnnotations: Readonly<Record<string, string>> = {},
): readonly StoredBlob[] | undefined {
  try {
    const blobs: unknown = JSON.parse(imageAnnotations[annotation] ?? '');
    return Array.isArray(blobs) ? blobs : undefined;
  } catch {
    return undefined;
  }
}

/** The files that make an archive an OCI layout with one image. `name` must include its registry. */
export function layoutFiles(
  name: string,
  { digest, size }: StoredBlob,
  layers: readonly StoredBlob[],
): Readonly<Record<string, string>> {
  const mediaType = `${typePrefix}.manifest.v1+json`;
  const config = { mediaType: `${typePrefix}.config.v1+json`, digest, size };
  const manifest = JSON.stringify({ schemaVersion: 2, mediaType, config, layers });
  const descriptor = {
    mediaType,
    digest: `sha256:${createHash('sha256').update(manifest).digest('hex')}`,
    size: manifest.length,
    annotations: { 'io.containerd.image.name': name, [annotation]: JSON.stringify(layers) },
  };
  return {
    'blobs/manifest': manifest,
    'oci-layout': JSON.stringify({ imageLayoutVersion: '1.0.0' }),
    'index.json': JSON.stringify({ schemaVersion: 2, manifests: [descriptor] }),
  };
}
