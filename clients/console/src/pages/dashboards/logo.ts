// Turns a picture into a logo that fits the setting `chart.logo`.

/** The server's limit for the data URI. */
const LENGTH_MAX = 64_000;
/** Sharp on a dense screen, at the size of a dashboard's heading. */
const [WIDTH_MAX, HEIGHT_MAX] = [640, 160];

/** Rejects a file that the browser cannot show. */
export async function readLogo(file: File): Promise<string> {
  const [picture, canvas] = [new Image(), document.createElement("canvas")];
  picture.src = URL.createObjectURL(file);
  await picture.decode().finally(() => URL.revokeObjectURL(picture.src));
  for (let scale = Math.min(1, WIDTH_MAX / picture.width, HEIGHT_MAX / picture.height); ; scale *= 0.85) {
    [canvas.width, canvas.height] = [picture.width, picture.height].map((length) => Math.max(1, Math.round(length * scale)));
    const context = canvas.getContext("2d")!;
    context.imageSmoothingQuality = "high";
    context.drawImage(picture, 0, 0, canvas.width, canvas.height);
    // A photograph has no transparency to keep, and is much smaller as a JPEG.
    const uri = canvas.toDataURL(file.type === "image/jpeg" ? file.type : "image/png");
    if (uri.length <= LENGTH_MAX) return uri;
  }
}
