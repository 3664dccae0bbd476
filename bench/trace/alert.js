// The alert of a page that a command serves. A screen reader repeats a text that is set again
const NO_CONNECTION = "The command has ended, or cannot be reached. Start it again to go on.";

function showAlert(text) {
  if ($("#over").textContent !== text) Object.assign($("#over"), { textContent: text, hidden: !text });
}
