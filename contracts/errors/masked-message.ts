/** Masks what varies between failures that have one cause: numbers, IDs and quoted text. */
export const maskedMessage = (message: string): string =>
  message.replace(/"[^"]*"|'[^']*'|\b[0-9a-f]{8,}\b|\d+/g, '…').slice(0, 200);
