// The files of a release that describe its packages.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The text of `SHA256SUMS`, in the format of `sha256sum`. */
export function checksums(directory, names) {
  const digestOf = (name) =>
    createHash('sha256')
      .update(readFileSync(join(directory, name)))
      .digest('hex');
  return names
    .toSorted()
    .map((name) => `${digestOf(name)}  ${name}\n`)
    .join('');
}

function packageUrl({ name, source, version }) {
  const path = name.split('/').map(encodeURIComponent).join('/');
  return `pkg:${source === 'npm' ? 'npm' : 'generic'}/${path}@${encodeURIComponent(version)}`;
}

/** A CycloneDX 1.6 document for the entries of `third-party.json`, where a library has one entry for each part. */
export function billOfMaterials({ date, license, version }, thirdParty) {
  const components = [...Map.groupBy(thirdParty, packageUrl)].map(([purl, entries]) => {
    const [entry] = entries;
    return {
      type: entry.part === 'runtime' ? 'platform' : 'library',
      'bom-ref': purl,
      name: entry.name,
      version: entry.version,
      purl,
      licenses: [{ expression: entry.license }],
      properties: entries.map(({ part }) => ({ name: 'berth:part', value: part })),
    };
  });
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: {
      timestamp: date.toISOString(),
      component: {
        type: 'application',
        'bom-ref': 'berth',
        name: 'berth',
        version,
        licenses: [{ expression: license }],
      },
    },
    components,
    dependencies: [{ ref: 'berth', dependsOn: components.map(({ purl }) => purl) }],
  };
}
