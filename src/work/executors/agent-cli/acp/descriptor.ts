import type { ExecutorDescriptor } from '../../../clients/descriptor.ts';

/** An `acp:` agent. The protocol makes its reports of usage optional. */
export const ACP_AGENT: ExecutorDescriptor = { reports: 'unknown', pathRules: 'unknown' };
