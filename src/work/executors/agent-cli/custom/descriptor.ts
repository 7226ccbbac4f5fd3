import type { ExecutorDescriptor } from '../../../clients/descriptor.ts';

/** An `exec:` program. It gets a model only through a placeholder in its command line. */
export const PLAIN_PROGRAM: ExecutorDescriptor = {
  reports: 'nothing',
  takesModel: ({ executor }) => executor.includes('{model}'),
};
