import type { ApiObject, Stored } from '@berth/api';
import type { ApiKind } from '../model/api-kind.ts';
import type { Routing } from '../shell/routing.ts';

/** The object that an action applies to. */
export interface ActionSubject {
  readonly kind: ApiKind;
  readonly object: Stored<ApiObject>;
  readonly routing: Routing;
}

export interface ActionDialogProps extends ActionSubject {
  onClose(): void;
}
