/** Gets what could not be done, in words that follow "Cannot", and the reason. */
export type OnError = (what: string, error: unknown) => void;

/** Makes the function that runs an action, and gives undefined if that throws. A stop has to go on whatever fails. */
export const attemptOf =
  (onError: OnError) =>
  <Result>(what: string, action: () => Result): Result | undefined => {
    try {
      return action();
    } catch (error) {
      onError(what, error);
      return undefined;
    }
  };
