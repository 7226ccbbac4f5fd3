/** Whether an executor can be expected to run a model. A gateway may serve any name, so this only chooses among executors. */
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import { CLAUDE_MODEL_NAMES } from './agent-cli/client.ts';

const VENDORS: readonly { readonly models: RegExp; readonly executors: readonly string[] }[] = [
  { models: CLAUDE_MODEL_NAMES, executors: ['claude', 'claude-code'] },
  { models: /^(gpt-|codex-|o\d)/i, executors: ['codex'] },
  { models: /^gemini-/i, executors: ['gemini'] },
];

/**
 * Whether `executor` can be expected to run `model`. False if the model is another vendor's, or if the executor would
 * ignore it.
 */
export function runsModel(executor: string, model: string): boolean {
  if (model === 'inherit' || model === 'default') return true;
  if (isPlainProgram(executor)) return executor.includes('{model}');
  if (executor === 'opencode') return model.includes('/');
  if (!VENDORS.some(({ executors }) => executors.includes(executor))) return true;
  return VENDORS.find(({ models }) => models.test(model))?.executors.includes(executor) ?? true;
}
