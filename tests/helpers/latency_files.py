"""Write files of latencies."""


def save(tmp_path, text):
    path = tmp_path / "ping.txt"
    path.write_bytes(text.encode("cp850"))
    return str(path)
