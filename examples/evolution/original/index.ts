/** This version has a bug: it drops letters with accents. */
export default (title: string): string => {
  const words = title.toLowerCase().match(/[a-z0-9]+/g);
  if (!words) throw new Error('the title has no words');
  return words.join('-');
};
