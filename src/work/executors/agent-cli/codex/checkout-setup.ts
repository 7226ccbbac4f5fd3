import { checkoutPlace, scriptPlace } from '../checkout-scripts.ts';
import type { ClientCall, ClientCommand } from '../client.ts';
import { userDirectoryOf } from '../settings-files.ts';
import { TaskHooks } from '../task-hooks.ts';
import { hookOverrides } from './hooks.ts';
import { checkoutInstructions } from './instructions.ts';
import type { CodexSettings } from './settings.ts';

/**
 * The flags and the start of the prompt that give a call in a worktree the hooks and instructions of the user's checkout.
 *
 * @throws SwarmError as `hookOverrides` and `checkoutInstructions`.
 */
export async function codexCheckoutSetup(
  call: ClientCall,
  settings: CodexSettings,
): Promise<Pick<ClientCommand, 'args'> & { readonly hooks: TaskHooks; readonly preamble: string }> {
  const { consultation, worktree } = call.execution;
  const place = scriptPlace(await userDirectoryOf(call.execution), call.environment);
  const hooks = await TaskHooks.open(call.execution);
  const ofHooks =
    worktree !== undefined && settings.mayHaveHooks ? await hookOverrides(call, { hooks, place, settings }) : [];
  // No task can change the instructions in the checkout of another role.
  const isCoder = consultation === undefined && checkoutPlace(call) !== undefined;
  const { overrides = [], text = '' } = isCoder ? await checkoutInstructions(call, place, settings) : {};
  return {
    hooks,
    args: [...ofHooks, ...overrides].map((one) => `--config=${one}`),
    preamble: call.session.kind === 'resumed' ? '' : text,
  };
}
