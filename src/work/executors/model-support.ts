/** Whether an executor can be expected to run a model. A gateway may serve any name, so this only chooses among executors. */
import { CLIENTS, descriptorOf } from '../clients/catalog.ts';

/**
 * Whether `executor` can be expected to run `model`. False if the model is another vendor's, or if the executor would
 * ignore it.
 */
export function runsModel(executor: string, model: string): boolean {
  if (model === 'inherit' || model === 'default') return true;
  const { models, takesModel } = descriptorOf(executor);
  if (models === undefined) return takesModel?.({ executor, model }) ?? true;
  return models.test(model) || !CLIENTS.some((other) => other.models?.test(model));
}
