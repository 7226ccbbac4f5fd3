import { type Signal, useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { visible } from './format.ts';
import { messageOf } from './requests.ts';
import { dialog, notice } from './state.ts';

export function Modal({ children, name }: { name: string; children: ComponentChildren }): JSX.Element {
  const box = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => box.current?.showModal(), []);
  return (
    <dialog
      ref={box}
      aria-labelledby="dialog-name"
      onClose={() => {
        dialog.value = undefined;
      }}
    >
      <h2 id="dialog-name">{name}</h2>
      {children}
    </dialog>
  );
}

/** Closes the dialog natively, so that the browser restores the previous focus. */
export function closeDialog(): void {
  document.querySelector('dialog')?.close();
}

/** The row of buttons of a dialog that only shows something. */
export function CloseButton(): JSX.Element {
  return (
    <div class="buttons">
      <button type="button" onClick={closeDialog}>
        Close
      </button>
    </div>
  );
}

interface Submission {
  readonly isBusy: boolean;
  readonly error: Signal<string | undefined>;
  /** Sends the request unless one is in flight, and closes the dialog if it succeeds. */
  submit(send: () => Promise<void>): Promise<void>;
}

/** The request of a dialog. Its error is shown in the dialog, or as a notice if the user has closed that meanwhile. */
export function useSubmission(): Submission {
  const isBusy = useSignal(false);
  const error = useSignal<string | undefined>(undefined);
  const own = useRef(dialog.peek());
  const submit = async (send: () => Promise<void>): Promise<void> => {
    if (isBusy.value) return;
    isBusy.value = true;
    error.value = undefined;
    const failure = await send().then(() => undefined, messageOf);
    isBusy.value = false;
    if (dialog.value !== own.current) {
      if (failure !== undefined) notice.value = { text: `Request failed: ${failure}`, kind: 'error' };
    } else if (failure === undefined) closeDialog();
    else error.value = failure;
  };
  return { isBusy: isBusy.value, error, submit };
}

export function DialogError({ text }: { text: string | undefined }): JSX.Element | null {
  if (text === undefined) return null;
  return (
    <p class="error" role="alert">
      {visible(text)}
    </p>
  );
}
