import type { ApiObject } from '@berth/api';
import { type ReactElement, useMemo, useState } from 'react';
import { isSecret, objectYaml } from '../model/object-yaml.ts';
import { Checkbox, CopyButton, DownloadButton } from './detail-parts.tsx';

/** An object as YAML. What is copied or downloaded is the text that is shown. */
export function YamlPanel({ object }: { readonly object: ApiObject }): ReactElement {
  const [showManagedFields, setShowManagedFields] = useState(false);
  const [showSecrets, setShowSecrets] = useState(false);
  const text = useMemo(
    () => objectYaml(object, { showManagedFields, showSecrets }),
    [object, showManagedFields, showSecrets],
  );
  return (
    <section className="object-section" aria-label="YAML">
      <div className="tools">
        {object.metadata.managedFields === undefined ? null : (
          <Checkbox label="Show managed fields" checked={showManagedFields} onChange={setShowManagedFields} />
        )}
        {isSecret(object) ? (
          <Checkbox label="Show Secret values" checked={showSecrets} onChange={setShowSecrets} />
        ) : null}
        <DownloadButton content={text} fileName={`${object.kind?.toLowerCase()}-${object.metadata.name}.yaml`} />
        <CopyButton text={text} what="YAML" />
      </div>
      <pre className="object-text">{text}</pre>
    </section>
  );
}
