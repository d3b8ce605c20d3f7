"""Writes the test files with colour profiles, palettes and GPS positions. It needs Pillow, and tiffcp of libtiff."""

import io
import struct
import subprocess

from PIL import Image, ImageCms, PngImagePlugin


def fixed(*numbers: float) -> bytes:
    return b"".join(struct.pack(">i", round(number * 65536)) for number in numbers)


def profile(space: bytes, tags: dict[bytes, bytes]) -> bytes:
    """Returns a minimal ICC profile of a display."""
    white = fixed(0.9642, 1, 0.8249)
    tags = {b"wtpt": b"XYZ \0\0\0\0" + white, **tags}
    start, table, data = 132 + 12 * len(tags), struct.pack(">I", len(tags)), b""
    for name, body in tags.items():
        table += name + struct.pack(">II", start + len(data), len(body))
        data += body
    head = struct.pack(">I4xI", start + len(data), 0x04200000) + b"mntr" + space + b"XYZ "
    head += struct.pack(">6H", 2026, 1, 1, 0, 0, 0) + b"acsp"
    return (head.ljust(68, b"\0") + white).ljust(128, b"\0") + table + data


def rgb_profile(primaries: list[tuple[float, float, float]], curve: bytes) -> bytes:
    names = (b"r", b"g", b"b")
    tags = {name + b"XYZ": b"XYZ \0\0\0\0" + fixed(*xyz) for name, xyz in zip(names, primaries, strict=True)}
    return profile(b"RGB ", tags | {name + b"TRC": curve for name in names})


def gamma(exponent: float) -> bytes:
    return b"para" + bytes(8) + fixed(exponent)


def write_profiles() -> None:
    """Prints the sRGB colour that Little CMS computes for each file."""
    curve = b"para\0\0\0\0\0\3\0\0" + fixed(2.4, 1 / 1.055, 0.055 / 1.055, 1 / 12.92, 0.04045)
    p3 = rgb_profile([(0.5151, 0.2412, -0.0011), (0.292, 0.6922, 0.0419), (0.1571, 0.0666, 0.7841)], curve)
    adobe = rgb_profile([(0.6097, 0.3111, 0.0195), (0.2053, 0.6257, 0.0609), (0.1492, 0.0632, 0.7446)], gamma(2.2))
    srgb = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB"))
    color, gray = Image.new("RGB", (8, 8), (200, 100, 50)), Image.new("L", (8, 8), 100)
    for name, picture, icc in [
        ("p3.jpeg", color, p3),
        ("p3.webp", color, p3),
        ("adobe.png", color, adobe),
        ("adobe.tiff", color, adobe),
        ("linear.png", gray, profile(b"GRAY", {b"kTRC": gamma(1)})),
        ("srgb.png", color, srgb.tobytes()),
    ]:
        picture.save(name, icc_profile=icc, lossless=True, optimize=True, quality=95)
        saved = Image.open(name)
        converted = ImageCms.profileToProfile(saved, ImageCms.ImageCmsProfile(io.BytesIO(icc)), srgb, outputMode="RGB")
        print(name, converted and converted.getpixel((0, 0)))


def write_packed_tiff(name: str, picture: Image.Image, bits: int) -> None:
    """Pillow writes only 8-bit palettes."""
    pixels = picture.tobytes("raw", f"P;{bits}")
    colors = (picture.getpalette() or []) + [0] * (3 << bits)
    color_map = b"".join(struct.pack("<H", 257 * colors[3 * n + part]) for part in range(3) for n in range(1 << bits))
    fields = {256: picture.width, 257: picture.height, 258: bits, 259: 1, 262: 3, 273: 8 + len(color_map)}
    fields |= {278: picture.height, 279: len(pixels), 320: 8}
    directory = b"".join(struct.pack("<HHII", tag, 3, 3 << bits if tag == 320 else 1, n) for tag, n in fields.items())
    with open(name, "wb") as file:
        file.write(b"II*\0" + struct.pack("<I", 8 + len(color_map) + len(pixels)) + color_map + pixels)
        file.write(struct.pack("<H", len(fields)) + directory + bytes(4))


def write_palettes(picture: Image.Image) -> None:
    indexed = picture.quantize(4)
    indexed.save("palette.tiff", compression="tiff_lzw")
    write_packed_tiff("palette1.tiff", picture.crop((0, 0, 21, 2)).quantize(2), 1)
    write_packed_tiff("palette2.tiff", indexed.crop((0, 0, 21, 2)), 2)
    write_packed_tiff("palette4.tiff", indexed, 4)
    tiled = ["tiffcp", "-B", "-c", "zip", "-t", "-w", "16", "-l", "16", "palette4.tiff", "tiled.tiff"]
    subprocess.run(tiled, check=True)


def write_positions(picture: Image.Image) -> None:
    """Each record that may hold a position contains the word SECRET."""
    exif, text, xmp = Image.Exif(), PngImagePlugin.PngInfo(), b"<x:xmpmeta>SECRET</x:xmpmeta>"
    exif[274] = 6
    exif[34853] = {1: "N", 2: (48.0, 51.0, 30.0), 18: "SECRET"}
    text.add_itxt("XML:com.adobe.xmp", xmp.decode())
    sideways, record = picture.rotate(90, expand=True), exif.tobytes()
    sideways.save("gps.jpeg", exif=record, xmp=xmp, comment="SECRET", progressive=True, restart_marker_blocks=1)
    sideways.save("gps.png", exif=record, pnginfo=text)
    sideways.save("gps.webp", exif=record, xmp=xmp, lossless=True)
    sideways.save("gps.tiff", exif=record)
    picture.save("gps.gif", comment="SECRET", save_all=True, append_images=[picture.rotate(180)], loop=0)


if __name__ == "__main__":
    write_profiles()
    quadrants = Image.open("lossless.webp").convert("RGB")
    write_palettes(quadrants)
    write_positions(quadrants)
