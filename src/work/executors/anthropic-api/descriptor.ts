import type { ExecutorDescriptor } from '../../clients/descriptor.ts';
import { ANTHROPIC_MODELS } from '../../clients/model-names.ts';

/** The executor `claude`, which calls the Messages API itself. */
export const MESSAGES_API: ExecutorDescriptor = {
  reports: 'cost',
  priceList: 'always',
  models: ANTHROPIC_MODELS,
  limitsTurns: true,
  ignoresSettings: true,
};
