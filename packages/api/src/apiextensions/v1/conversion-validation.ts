import { checkClientConfig } from '../../admissionregistration/v1/webhook-client-config.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { CustomResourceConversion } from './custom-resource-conversion.ts';

/** The ConversionReview versions that Berth supports. */
const reviewVersions: readonly string[] = ['v1', 'v1beta1'];

export function checkConversion({ strategy, webhook }: CustomResourceConversion, errors: FieldErrorList): void {
  const { clientConfig, conversionReviewVersions = [] } = webhook ?? {};
  if (strategy === 'None') {
    const why = 'should not be set when strategy is not set to Webhook';
    if (clientConfig !== undefined) errors.forbidden('webhookClientConfig', why);
    if (conversionReviewVersions.length > 0) errors.forbidden('conversionReviewVersions', why);
    return;
  }
  if (strategy !== 'Webhook') {
    errors.unsupported('strategy', strategy, ['None', 'Webhook']);
    return;
  }
  if (conversionReviewVersions.length === 0) errors.required('conversionReviewVersions');
  else if (!conversionReviewVersions.some((version) => reviewVersions.includes(version)))
    errors.invalid(
      'conversionReviewVersions',
      conversionReviewVersions,
      `must include at least one of ${reviewVersions.join(', ')}`,
    );
  if (clientConfig === undefined) errors.required('webhookClientConfig', 'required when strategy is set to Webhook');
  else errors.within('webhookClientConfig', () => checkClientConfig(clientConfig, errors));
}
