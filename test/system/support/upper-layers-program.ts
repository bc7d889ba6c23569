// Writes the archive of the image in the first argument, without its lowest layer, to the file in the second.
import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { LayerSource } from '../../../packages/cli/src/image/layer-source.ts';
import { localImage } from '../../../packages/cli/src/image/local-images.ts';

const [name = '', path = ''] = process.argv.slice(2);
await using source = new LayerSource();
const archive = await source.without(await localImage(name), 1);
await pipeline(archive.open(), createWriteStream(path));
