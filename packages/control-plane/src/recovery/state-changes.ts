import type { ApiObject, Kind, Stored } from '@berth/api';
import { storageKey, storageRange } from '@berth/registry';
import type { KeyRange, KeyValue, Operation } from '@berth/store';
import { parsed } from '../cluster/stored-settings.ts';

/** A custom resource has only the name. */
type StoredKind<T extends ApiObject> = Kind<T> | { readonly resource: string };

/** The restored state, and the changes to it. Reads do not show the changes. */
export class StateChanges {
  readonly operations: Operation[] = [];
  readonly valuesIn: (range: KeyRange) => readonly KeyValue[];

  constructor(valuesIn: (range: KeyRange) => readonly KeyValue[]) {
    this.valuesIn = valuesIn;
  }

  list<T extends ApiObject>(kind: StoredKind<T>): readonly Stored<T>[] {
    return this.valuesIn(storageRange(kind)).map((kv) => parsed<Stored<T>>(kv));
  }

  put<T extends ApiObject>(kind: StoredKind<T>, object: Stored<T>): void {
    this.operations.push({
      kind: 'put',
      key: storageKey(kind, object.metadata),
      value: Buffer.from(JSON.stringify(object)),
    });
  }

  delete<T extends ApiObject>(kind: StoredKind<T>, object: Stored<T>): void {
    this.operations.push({ kind: 'delete', from: storageKey(kind, object.metadata) });
  }

  deleteRange(range: KeyRange): void {
    this.operations.push({ kind: 'delete', ...range });
  }
}
